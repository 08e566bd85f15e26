using Analytics.Actors.Core.Configuration;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Records.Json;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Core.Windows;
using Analytics.Actors.Core.Windows.Tables;
using Google.Protobuf;

namespace Analytics.Actors.Engine.Stations.Tables;

/// <summary>Takes ended rows out of the windows that cannot be computed again: sampled grids, seconds of orders, and event-time windows.</summary>
internal static class Retractions
{
    private static readonly Rejection NotInSpan = new(DeadLetter.DeleteFailed,
        $"The node cannot find the deleted row in its event-time window. {RowChanges.ReplicaIdentityRemedy}");

    public static void Apply(Station station, TopicWindow window, TableEdit edit, long clockMs, long nowMs)
    {
        foreach (var row in edit.Ended)
        {
            foreach (var item in row.Items)
            {
                if (window.Topic.Grid is { IsSampled: true }) FromSamples(station, window, edit, row, item, clockMs);
                if (window.HasSlots) FromSeconds(station, window.Topic, row, item, clockMs, nowMs);
                foreach (var span in window.Context.Spans) FromSpan(station, span, edit, row, item, clockMs);
            }
        }

        if (window.Context.Spans.Length > 0) StationSpans.CallDue(station, null, nowMs);
    }

    private static void FromSamples(Station station, TopicWindow window, TableEdit edit, in EndedRow row, ByteString item, long clockMs)
    {
        var topic = window.Topic;
        // The grid replaces a version itself, and remembers how far the replaced one reached.
        if (row.IsReplaced && topic.IdField is not null && edit.Added.Exists(added => HaveSameIdAndKey(topic, added, item))) return;
        var hasTime = row.RecordMs is not null || TableEdit.EventTimeOf(topic, item.Span, window.Context.Clock) is not null;
        if (!hasTime && topic.IdField is null)
        {
            var detail = $"The delete does not have the \"time\" of its sample. {RowChanges.ReplicaIdentityRemedy}";
            if (!row.IsReplaced && !window.IsEmpty) edit.Rejected.Add((new Rejection(DeadLetter.DeleteFailed, detail), item.Memory));
            return;
        }

        var isRetracted = window.TryRetract(item.Memory, row.RecordMs ?? clockMs, clockMs);
        station.Windows.Touch(window);
        station.Timers.Wake(station, window.Context.GroupClock, window.DueMs);
        if (isRetracted || row.IsReplaced) return;
        edit.Rejected.Add((new Rejection(DeadLetter.DeleteFailed,
            $"The deleted row is more than {DurationText.Of(topic.LatenessMs)} older than the newest sample, so its periods are final. "
            + "Increase \"lateness\" to let deletes correct such periods."), item.Memory));
    }

    private static bool HaveSameIdAndKey(TopicConfiguration topic, ReadOnlyMemory<byte> one, ByteString other) =>
        topic.Grid!.KeyParts.Append(topic.Grid.Keys).Append(topic.IdField).OfType<string>().Select(path => new FieldLocator([path]))
            .All(field => field.First(one.Span).Of(one.Span).SequenceEqual(field.First(other.Span).Of(other.Span)));

    private static void FromSeconds(Station station, TopicConfiguration topic, EndedRow row, ByteString item, long clockMs, long nowMs)
    {
        var window = station.Windows.Of(station, topic);
        var stored = StoredItems.FormOf(window.Context, item.Memory, row.RecordMs ?? clockMs, clockMs);
        if (StoredItems.Without(window, order => order == stored || RowMatch.HasColumns(topic, order.Span, row.Key.Span) == true) is not { } others) return;
        station.Windows.Replace(station, others);
        if (others.DueMs == DueTimes.Never) station.Slots.Cancel(station, topic.Name, "the order was changed or deleted before its second closed", nowMs);
    }

    private static void FromSpan(Station station, TopicConfiguration span, TableEdit edit, in EndedRow row, ByteString item, long clockMs)
    {
        // Without an event time, only the record of a row tells its window.
        if (station.Windows.Find(span.Name) is not { } window || (row.RecordMs is null && span.TimeField is null)) return;
        var isRetracted = window.TryRetract(item.Memory, row.RecordMs ?? clockMs, clockMs);
        station.Windows.Touch(window);
        if (!isRetracted && row is { RecordMs: null, IsReplaced: false }) edit.Rejected.Add((NotInSpan, item.Memory));
    }
}
