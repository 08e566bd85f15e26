using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records.Timestamps;
using Analytics.Actors.Node.Texts;

namespace Analytics.Actors.Node.Http.Fleet;

/// <summary>Words the health warning about an OCPP source whose chargers are all silent.</summary>
internal static class SourceSilences
{
    /// <summary>Returns one warning per topic. Every node words it identically, so the cluster's report has it only once.</summary>
    /// <param name="silences">The silent sources of any number of shards.</param>
    public static IEnumerable<string> Warnings(PipelineConfiguration pipeline, IEnumerable<(string Topic, long SinceMs)> silences) =>
        from silence in silences
        group silence.SinceMs by silence.Topic into topic
        // The shards of a keyed topic read different partitions, and disagree about the time.
        let extent = pipeline.FindKafkaTopic(topic.Key) is { Keyed: true }
            ? "in at least one partition" : $"since {RecordTimestamp.Format(topic.Max())}"
        select $"All chargers of topic {topic.Key} have been silent {extent}. The backend is probably down, so this time counts as unknown and not as "
            + $"offline. Run: analytics records {CommandText.Quote(topic.Key)}";
}
