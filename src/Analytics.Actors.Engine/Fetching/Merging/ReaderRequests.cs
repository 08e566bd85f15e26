using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Engine.Shards;

namespace Analytics.Actors.Engine.Fetching.Merging;

/// <summary>Request the log end offsets of all source partitions now. Report with <c>LogEndsSeen</c>.</summary>
internal sealed record RequestLogEnds : NodeEffect;

/// <summary>Collects what the readers of one executor need from the hub, the brokers and other shards.</summary>
internal sealed class ReaderRequests
{
    public List<ReaderReport> Reports { get; } = [];

    public List<ShardMessage> Messages { get; } = [];

    /// <summary>True to request new end offsets. If the request fails, the host's periodic report replaces it.</summary>
    public bool NeedsEnds { get; set; }

    public void Take(List<NodeEffect> effects)
    {
        if (Reports.Count > 0) effects.Add(new ReportReaders([.. Reports]));
        foreach (var message in Messages) effects.Add(new SendMessage(message));
        if (NeedsEnds) effects.Add(new RequestLogEnds());
        Reports.Clear();
        Messages.Clear();
        NeedsEnds = false;
    }
}
