using System.Buffers;
using System.Text.Json;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Windows;

namespace Analytics.Actors.Core.Modules;

/// <summary>One topic's share of an input: the topic, and what its window added (null: nothing).</summary>
public readonly record struct TopicFragment(string Topic, InputFragment? Fragment);

/// <summary>How complete an input is, as the member <c>_data_quality</c> tells the module.</summary>
public sealed record DataQuality
{
    /// <summary>Topics of the module that have added something.</summary>
    public required IReadOnlyList<string> AvailableTopics { get; init; }

    /// <summary>Topics of which the station has nothing.</summary>
    public required IReadOnlyList<string> MissingTopics { get; init; }

    /// <summary>Outputs of modules that gave no result for what this input is of: the input has their last ones.</summary>
    public IReadOnlyList<string> StaleTopics { get; init; } = [];

    /// <summary>Topics whose data could not be shaped, with the reason.</summary>
    public required IReadOnlyList<KeyValuePair<string, string>> FailedTopics { get; init; }

    /// <summary>How many topics the module reads.</summary>
    public required int TotalTopics { get; init; }

    /// <summary>Seconds since the newest entry, per available topic.</summary>
    public required IReadOnlyList<KeyValuePair<string, double>> AgeSeconds { get; init; }

    /// <summary>Keys whose value another topic changed.</summary>
    public required IReadOnlyList<string> Overwritten { get; init; }

    /// <summary>Available / total; 0.0 of 0.</summary>
    public double AvailabilityRatio => TotalTopics == 0 ? 0.0 : (double)AvailableTopics.Count / TotalTopics;
}

/// <summary>
/// The tidy input of one call: fragments of topics in merge order (a later one overwrites an equal key, except
/// <c>stationId</c>), and the data quality. Immutable; the same values by name as JSON (<see cref="ToJson"/>), as
/// elements, or as spans of numbers.
/// </summary>
public sealed class ModuleInput
{
    private readonly IReadOnlyList<TopicFragment> fragments;
    private readonly MemberOwners owners;

    /// <summary>An input as a test of a module may make it; <c>PipelineRun</c> makes those that the pipeline does.</summary>
    /// <param name="timeMs">When the call was triggered, ms since 1970 UTC.</param>
    /// <param name="fragments">In merge order.</param>
    public ModuleInput(string station, long timeMs, IReadOnlyList<TopicFragment> fragments, DataQuality quality)
        : this(station, timeMs, fragments, quality, new MemberOwners(fragments))
    {
    }

    internal ModuleInput(string station, long timeMs, IReadOnlyList<TopicFragment> fragments, DataQuality quality, MemberOwners owners)
    {
        Station = station;
        TimeMs = timeMs;
        this.fragments = fragments;
        Quality = quality;
        this.owners = owners;
    }

    /// <summary>The station's id.</summary>
    public string Station { get; }

    /// <summary>When the call was triggered, ms since 1970 UTC.</summary>
    public long TimeMs { get; }

    /// <summary>How complete the input is.</summary>
    public DataQuality Quality { get; }

    /// <summary>The span of event time that the module is called for; null where it is called for none.</summary>
    public EventSpan? Span { get; init; }

    /// <summary>The fragments in merge order, those that add nothing left out by the caller.</summary>
    public IReadOnlyList<TopicFragment> Fragments => fragments;

    /// <summary>The names of all members but <c>stationId</c>, <c>_window</c> and <c>_data_quality</c>.</summary>
    public IEnumerable<string> Names => owners.Owners.Keys;

    /// <summary>The input has a member of that name.</summary>
    public bool Contains(string name) => owners.OwnerOf(name) >= 0;

    /// <summary>The member as UTF-8 JSON; empty where the input has none of that name.</summary>
    public ReadOnlyMemory<byte> GetJson(string name) => OwnerOf(name)?.GetJson(name) ?? default;

    /// <summary>The member as an element; undefined where the input has none of that name.</summary>
    public JsonElement GetElement(string name)
    {
        var json = GetJson(name);
        if (json.IsEmpty) return default;
        // Records may be 64 levels deep, and stand some levels down in an input.
        return JsonElement.Parse(json.Span, new JsonDocumentOptions { MaxDepth = 128 });
    }

    /// <summary>The member as numbers; see <see cref="InputFragment.TryGetSeries"/>.</summary>
    public bool TryGetSeries(string name, out NumericSeries series)
    {
        if (OwnerOf(name) is { } fragment) return fragment.TryGetSeries(name, out series);
        series = default;
        return false;
    }

    /// <summary>The member as times; see <see cref="InputFragment.TryGetTimes"/>.</summary>
    public bool TryGetTimes(string name, out ReadOnlyMemory<DateTime> times)
    {
        if (OwnerOf(name) is { } fragment) return fragment.TryGetTimes(name, out times);
        times = default;
        return false;
    }

    /// <summary>The whole input as one JSON object in UTF-8, a copy of the caller's own.</summary>
    public byte[] ToJson()
    {
        using var buffer = new PooledBuffer();
        WriteTo(buffer);
        return buffer.ToArray();
    }

    /// <summary>Writes the whole input as one JSON object in UTF-8; most of it goes from where it is held straight to the destination.</summary>
    public void WriteTo(IBufferWriter<byte> destination)
    {
        using var frame = new PooledBuffer();
        destination.Write(frame.Add("{\"stationId\":"u8).AddText(Station).Written);
        foreach (var member in owners.Written)
        {
            destination.Write(member.Prefix);
            fragments[member.Owner].Fragment!.WriteJson(member.Name, destination);
        }

        frame.Clear();
        if (Span is { } span) Write(span, frame.Add(",\"_window\":"u8));
        WriteQuality(frame.Add(",\"_data_quality\":"u8));
        destination.Write(frame.Add("}"u8).Written);
    }

    /// <summary>Writes a span as an object: <c>start</c> and <c>end</c> in ISO 8601, and the revision.</summary>
    internal static void Write(EventSpan span, PooledBuffer json) =>
        json.Add("{\"start\":"u8).AddText(span.Start).Add(",\"end\":"u8).AddText(span.End).Add(",\"revision\":"u8).AddNumber(span.Revision).Add("}"u8);

    /// <summary>The keys whose value another fragment changed, each once, in order of the first overwriting.</summary>
    internal static IReadOnlyList<string> FindOverwritten(IReadOnlyList<TopicFragment> fragments) => new MemberOwners(fragments).FindOverwritten(fragments);

    private InputFragment? OwnerOf(string name) => owners.OwnerOf(name) is >= 0 and var index ? fragments[index].Fragment : null;

    private void WriteQuality(PooledBuffer json)
    {
        json.Add("{\"available_topics\":"u8).AddTexts(Quality.AvailableTopics).Add(",\"missing_topics\":"u8).AddTexts(Quality.MissingTopics)
            .Add(",\"stale_topics\":"u8).AddTexts(Quality.StaleTopics).Add(",\"failed_topics\":{"u8);
        var (failed, ages) = (Quality.FailedTopics, Quality.AgeSeconds);
        for (var index = 0; index < failed.Count; index++) json.Separate(index).AddText(failed[index].Key).Add(":"u8).AddText(failed[index].Value);
        json.Add("},\"total_topics\":"u8).AddNumber(Quality.TotalTopics).Add(",\"availability_ratio\":"u8).AddNumber(Quality.AvailabilityRatio)
            .Add(",\"age_seconds\":{"u8);
        for (var index = 0; index < ages.Count; index++) json.Separate(index).AddText(ages[index].Key).Add(":"u8).AddNumber(ages[index].Value);
        json.Add("},\"overwritten\":"u8).AddTexts(Quality.Overwritten).Add("}"u8);
    }
}
