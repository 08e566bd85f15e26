using System.Text;
using System.Text.Json.Nodes;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Windows;
using Analytics.Actors.Core.Windows.Shaping;

namespace Analytics.Actors.Node.Http.Stations;

/// <summary>Builds a module input from JSON that another node sent or that a user wrote.</summary>
internal static class ReceivedInput
{
    /// <summary>The maximum JSON depth. A record may be 64 levels deep, and an input nests it a few levels further.</summary>
    public const int DepthMax = 128;

    private const string StationId = "stationId", Window = "_window", Quality = "_data_quality";

    /// <summary>Builds an input from JSON fields, which may include the fields that the input generates itself.</summary>
    /// <param name="station">The station id, or empty to use the id in the JSON.</param>
    /// <param name="state">The module's private state, as the station's route returns it; null if there is none.</param>
    /// <exception cref="ArgumentException">The data quality field has an invalid format.</exception>
    public static ModuleInput Of(JsonObject members, PipelineConfiguration pipeline, string station = "", JsonNode? state = null)
    {
        if (station.Length == 0) station = members[StationId]?.ToString() ?? "";
        var quality = members[Quality] as JsonObject;
        var span = SpanOf(members[Window]);
        if (span is not null) members.Remove(Window);
        members.Remove(StationId);
        members.Remove(Quality);
        var fields = JsonFragment.Parse(Encoding.UTF8.GetBytes(members.ToJsonString()));
        try
        {
            var topics = Names("available_topics").Distinct().Select(pipeline.FindWindow).OfType<TopicConfiguration>();
            TopicFragment[] fragments = [new("", fields), .. TypedFragments(fields, topics)];
            return new ModuleInput(station, DateTimeOffset.UtcNow.ToUnixTimeMilliseconds(), fragments, new DataQuality
            {
                AvailableTopics = Names("available_topics"),
                MissingTopics = Names("missing_topics"),
                FailedTopics = [.. Entries("failed_topics").Select(topic => KeyValuePair.Create(topic.Key, topic.Value!.GetValue<string>()))],
                TotalTopics = (int)Number(quality?["total_topics"]),
                AgeSeconds = [.. Entries("age_seconds").Select(topic => KeyValuePair.Create(topic.Key, Number(topic.Value)))],
                FilledPeriods = [.. Entries("filled_periods").Select(topic => KeyValuePair.Create(topic.Key, (int)Number(topic.Value)))],
                FilledRanges = [.. Entries("filled_ranges").Select(topic => KeyValuePair.Create(topic.Key, RangesOf(topic.Value)))],
                StaleTopics = Names("stale_topics"),
                Overwritten = Names("overwritten"),
            }) { Span = span, State = state is null ? null : Encoding.UTF8.GetBytes(state.ToJsonString()) };
        }
        catch (Exception failure) when (failure is InvalidOperationException or FormatException)
        {
            throw new ArgumentException($"The field \"{Quality}\" has an invalid format: {failure.Message}", nameof(members), failure);
        }

        IReadOnlyList<string> Names(string list) => [.. (quality?[list]?.AsArray() ?? []).Select(name => name!.GetValue<string>())];
        JsonObject Entries(string list) => quality?[list]?.AsObject() ?? [];
        static IReadOnlyList<Range> RangesOf(JsonNode? list) => [.. (list?.AsArray() ?? []).Select(RangeOf)];
        static Range RangeOf(JsonNode? pair) => pair is JsonArray and [var start, var end] && Number(start) >= 0 && Number(end) >= Number(start)
            ? (int)Number(start)..(int)Number(end) : throw new FormatException("A range must be a list of a start and an end.");
        static double Number(JsonNode? value) => value is null ? 0 : double.Parse(value.ToJsonString(), System.Globalization.CultureInfo.InvariantCulture);
    }

    /// <summary>Returns the input as if the module's newest triggering topic had caused a call.</summary>
    public static ModuleInput AsTriggered(ModuleInput input, ModuleConfiguration module, PipelineConfiguration pipeline)
    {
        var ages = input.Quality.AgeSeconds.Where(age => module.Topics.Contains(age.Key) && pipeline.Triggers(age.Key, module)).OrderBy(age => age.Value);
        var topic = ages.Select(age => age.Key).Concat(module.Topics.Where(name => pipeline.Triggers(name, module))).FirstOrDefault();
        var cause = new CallCause(topic is null || input.Span is not null ? null : new CauseName(topic), input.TimeMs);
        return new ModuleInput(input.Station, input.TimeMs, input.Fragments, input.Quality) { Span = input.Span, State = input.State, Cause = cause };
    }

    private static EventSpan? SpanOf(JsonNode? window)
    {
        if (window is not JsonObject fields || fields["revision"] is not JsonValue number || !number.TryGetValue<int>(out var revision)) return null;
        return TimeOf(fields["start"]) is { } startMs && TimeOf(fields["end"]) is { } endMs ? new EventSpan(startMs, endMs, revision) : null;

        static long? TimeOf(JsonNode? time) => time is JsonValue text && text.TryGetValue<DateTime>(out var read) && read.Kind == DateTimeKind.Utc
            ? new DateTimeOffset(read).ToUnixTimeMilliseconds() : null;
    }

    // The JSON does not say which topic a field comes from. Grids and views have their own accessors, so they claim their declared fields.
    private static IEnumerable<TopicFragment> TypedFragments(JsonFragment fields, IEnumerable<TopicConfiguration> topics) =>
        from topic in topics
        let form = FragmentForm.Of(topic)
        where form != default
        let names = InputSchema.Of(topic).Fields.Select(field => field.Name).Intersect(fields.Names).ToArray()
        let claimed = new JsonFragment(names, Array.ConvertAll(names, fields.GetJson))
        select new TopicFragment(topic.Name, RestoredFragment.Of(claimed, form, topic.Protocol.RestoreView));
}
