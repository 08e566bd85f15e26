using Analytics.Actors.Core.Protocol;

namespace Analytics.Actors.Engine.Routing;

/// <summary>
/// Splits the station events that one record sends to one shard into messages that fit the envelope size limit. An event that exceeds the limit gets
/// its own message. The messages keep the events in ascending offset order.
/// </summary>
internal static class RecordPieces
{
    // The size of a station event's protobuf tag and length.
    private const int EventOverhead = 6;

    /// <summary>Returns the messages for the record. Nearly every record fits into one message.</summary>
    public static IReadOnlyList<RecordEvents> Split(RecordEvents whole, int bytesMax)
    {
        if (whole.Events.Count == 1 || whole.CalculateSize() <= bytesMax) return [whole];
        var events = whole.Events.ToList();
        whole.Events.Clear();
        var frameSize = whole.CalculateSize();
        List<RecordEvents> pieces = [];
        var bytes = int.MaxValue;
        foreach (var stationEvent in events)
        {
            var size = stationEvent.CalculateSize() + EventOverhead;
            if (bytes > bytesMax - size)
            {
                pieces.Add(whole.Clone());
                bytes = frameSize;
            }

            pieces[^1].Events.Add(stationEvent);
            bytes += size;
        }

        return pieces;
    }
}
