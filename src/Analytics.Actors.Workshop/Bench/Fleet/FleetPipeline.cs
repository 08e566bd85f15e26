using System.Text.Json;
using System.Text.Json.Nodes;
using static System.FormattableString;

namespace Analytics.Actors.Workshop.Bench.Fleet;

/// <summary>Adapts the shipped OCPP pipeline to a run. Only the Kafka topics, the start and the time zone change.</summary>
internal static class FleetPipeline
{
    public static string ShippedPath => Path.Combine(AppContext.BaseDirectory, "cluster-config", "pipeline.ocpp.json");

    /// <summary>Creates all topics except <see cref="FleetTraffic.Topic"/>, and returns the pipeline.</summary>
    /// <param name="start">The start of the backlog. Earlier frames are warm history.</param>
    /// <param name="fullHour">A full minute. The time zone makes it a full hour, so that a run does not have to wait for one.</param>
    public static async Task<string> CreateAsync(
        BenchBroker broker, FleetCase fleet, DateTimeOffset start, DateTimeOffset fullHour, CancellationToken cancellation)
    {
        var text = await File.ReadAllTextAsync(ShippedPath, cancellation).ConfigureAwait(false);
        var pipeline = JsonNode.Parse(text, documentOptions: new JsonDocumentOptions { CommentHandling = JsonCommentHandling.Skip })!;
        // The full hour is at noon, so that the work of the modules does not depend on the time of the run.
        var offset = TimeSpan.FromHours(12) - fullHour.UtcDateTime.TimeOfDay;
        pipeline["timeZone"] = Invariant($"{(offset < TimeSpan.Zero ? '-' : '+')}{offset:hh\\:mm}");
        foreach (var (name, topic) in pipeline["topics"]!.AsObject())
        {
            if (topic!["ocpp"] is null)
            {
                await broker.AddTopicAsync(name, cancellation).ConfigureAwait(false);
                continue;
            }

            topic["start"] = Invariant($"timestamp:{start.UtcDateTime:s}Z");
            if (fleet.WarmHours > 0) topic["warm"] = Invariant($"{fleet.WarmHours}h");
        }

        foreach (var (module, _) in pipeline["modules"]!.AsObject()) await broker.AddOutputAsync(module, cancellation).ConfigureAwait(false);
        return broker.Translate(pipeline.ToJsonString());
    }
}
