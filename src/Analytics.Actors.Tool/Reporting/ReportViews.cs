using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Analytics.Actors.Charging;
using Analytics.Actors.Charging.Uptime;
using Analytics.Actors.Core.Configuration;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Engine.Routing;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Tracing;
using Analytics.Actors.Tool.Suggest;
using Analytics.Actors.Tool.Suggest.Ocpp;

namespace Analytics.Actors.Tool.Reporting;

/// <summary>
/// How the OCPP messages of one topic are read. A report declares its own views with these settings, so it needs no module.
/// </summary>
/// <param name="Declared">The user's or the suggested declarations of the topic's views.</param>
/// <param name="Evidence">Sentences that say where the settings come from.</param>
internal sealed record ReportViews(string Topic, IReadOnlyList<JsonObject> Declared, IReadOnlyList<string> Evidence)
{
    public const string DefaultTopic = "ocpp-frames";

    private static readonly string[] SharedKeys =
        ["transform", OcppFormats.Key, OcppFormats.PatternKey, "unwrap", "timeZone", "schemaRegistry", "allowZeroId", "maxAhead", "order"];

    private static readonly (string View, string[] Keys)[] Views =
        [("power", ["maxPower", "lateness"]), ("sessions", []), ("errors", []), ("availability", ["offlineAfter"]), ("attempts", [])];

    /// <summary>The time zone that the pipeline or the sample gives, or null.</summary>
    public PipelineZone? Zone { get; init; }

    public IdCase IdCase { get; private init; }

    public UptimePolicy Policy { get; private init; } = UptimePolicy.Default;

    /// <summary>The lookup of the user's views, with its declaration. Null if each charger is a station.</summary>
    private (TopicConfiguration Window, JsonElement Declaration)? Lookup { get; init; }

    /// <summary>
    /// Returns the views that a pipeline declares for a topic, or for its only OCPP topic. Returns null if there are none.
    /// </summary>
    /// <exception cref="BadArgumentsException">The choice is ambiguous.</exception>
    public static ReportViews? Of(PipelineConfiguration pipeline, string? topic)
    {
        var source = topic is null ? null : pipeline.Topics.GetValueOrDefault(topic)?.SourceName ?? topic;
        var protocols = pipeline.DeviceWindows.Values.Where(window => window.Views.Count > 0)
            .Where(window => source is null || window.SourceName == source).ToList();
        var named = protocols.FindAll(protocol => protocol.Views.Any(view => view.Name == topic));
        if (protocols.Count == 0) return null;
        if ((named.Count > 0 ? named : protocols) is not [var chosen])
        {
            throw new BadArgumentsException(
                "The pipeline reads OCPP from several topics, or with several transforms. Pass --topic with one of these views: "
                + $"{string.Join(", ", protocols.Select(protocol => protocol.Views[0].Name))}.");
        }

        var file = SectionDiff.Parse(pipeline.Text);
        List<JsonObject> declared = [.. chosen.Views.Select(view => JsonObject.Create(SharedSources.Declaration(file, view.Name, view.Protocol))!)];
        // One view may name a format whose transform another view spells out.
        if (declared.Exists(keys => keys.ContainsKey("transform"))) declared.ForEach(keys => keys.Remove(OcppFormats.Key));
        var evidence = $"The messages of {chosen.SourceName} are read as the pipeline's view {chosen.Views[0].Name} declares.";
        var lookup = chosen.Views.Where(view => view.Lookup is not null).MaxBy(view => view.Ocpp == OcppView.Availability)?.Lookup;
        return new ReportViews(chosen.SourceName, declared, [evidence])
        {
            Zone = new PipelineZone(chosen.TimeZone ?? pipeline.TimeZone, "the zone of the pipeline"), IdCase = pipeline.IdCase,
            Policy = UptimePolicy.Of(pipeline),
            Lookup = lookup is null
                ? null : (pipeline.DeviceWindows[lookup.WindowName], file.GetProperty("lookups").GetProperty(lookup.Name)),
        };
    }

    /// <summary>Recognizes OCPP as <c>config suggest</c> does. Returns null if the records are not OCPP messages.</summary>
    public static ReportViews? Recognize(string topic, IEnumerable<RecordedLine> records)
    {
        var sample = new RecordSample(records);
        if (sample.Records.Count == 0 || OcppSuggestion.Of(topic, sample, MessageTypes.Of(sample)) is not [var first, ..]) return null;
        var declared = Parse($"{{\n{first.Write(0)}\n}}").Single().Value!.AsObject();
        List<string> evidence = [first.Remarks[0]];
        if (declared["transform"] is { } transform) evidence.Add($"The messages are read with the transform {transform}");
        if (declared[OcppFormats.PatternKey] is { } pattern) evidence.Add($"The charger id is the group of the pattern {pattern}");
        return new ReportViews(topic, [declared], evidence) { Zone = PipelineZone.OfOffsets(sample) };
    }

    /// <summary>Returns the sites of the pipeline's lookup, or null if the views have no lookup.</summary>
    public ChargerSites? Sites()
    {
        if (Lookup is not ({ Lookup: { } lookup } window, var declaration)) return null;
        var origin = $"the lookup {lookup.Name}";
        if (lookup.Entries is { } entries) return new ChargerSites(origin, entries.GetValueOrDefault);
        var lookups = new JsonObject { [lookup.Name] = JsonObject.Create(declaration) };
        var fromTopic = new TopicLookup(Pipeline(Zone!.Zone, null, lookups), window.SourceName);
        return new ChargerSites(origin, fromTopic.SiteOf) { Lookup = fromTopic };
    }

    /// <summary>Returns a pipeline with the views of a report.</summary>
    /// <param name="offlineAfterMs">Replaces the declared <c>offlineAfter</c>.</param>
    public PipelineConfiguration Pipeline(LocalClock zone, long? offlineAfterMs, JsonObject? lookups = null)
    {
        var topics = new JsonObject();
        foreach (var (view, keys) in Views)
        {
            var declaration = new JsonObject { ["source"] = Topic, ["ocpp"] = view };
            foreach (var key in SharedKeys) Copy(key, Declared, declaration);
            foreach (var key in keys) Copy(key, Declared.Where(known => known["ocpp"]?.ToString() == view), declaration);
            if (view == "availability" && offlineAfterMs is { } ms) declaration["offlineAfter"] = DurationText.Of(ms);
            topics[$"report-of-{view}"] = declaration;
        }

        var root = new JsonObject
        {
            ["timeZone"] = zone.Text, ["stationIdCase"] = JsonNamingPolicy.CamelCase.ConvertName(IdCase.ToString()), ["topics"] = topics,
            ["lookups"] = lookups ?? [], ["modules"] = new JsonObject(),
        };
        var reading = ChargingPipeline.Read(Encoding.UTF8.GetBytes(root.ToJsonString()), "the views of the report");
        return reading.Configuration ?? throw new BadArgumentsException(string.Join('\n', reading.Problems));
    }

    private static void Copy(string key, IEnumerable<JsonObject> from, JsonObject to)
    {
        if (from.Select(known => known[key]).FirstOrDefault(value => value is not null) is { } found) to[key] = found.DeepClone();
    }

    private static JsonObject Parse(string json) =>
        JsonNode.Parse(json, documentOptions: new() { CommentHandling = JsonCommentHandling.Skip, AllowTrailingCommas = true })!.AsObject();
}
