using System.Buffers;
using System.Text.Json;
using Analytics.Actors.Core.Records.Binary;
using Analytics.Actors.Core.Records.Json;
using Analytics.Actors.Core.Windows;

namespace Analytics.Actors.Core.Modules;

/// <summary>The contribution of one topic to a module input.</summary>
/// <param name="Topic">The name of the topic.</param>
/// <param name="Fragment">The fields that the topic's window provides, or null if it provides none.</param>
public readonly record struct TopicFragment(string Topic, InputFragment? Fragment);

/// <summary>
/// Describes how complete and how fresh a module input is. The JSON form of the input has the same data in the field <c>_data_quality</c>.
/// </summary>
public sealed record DataQuality
{
    /// <summary>The module's topics that contributed data to the input.</summary>
    public required IReadOnlyList<string> AvailableTopics { get; init; }

    /// <summary>The module's topics for which the station has no data.</summary>
    public required IReadOnlyList<string> MissingTopics { get; init; }

    /// <summary>
    /// For an input that an application has requested, the output topics whose module gave no result for the newest data. They hold the previous result.
    /// </summary>
    public IReadOnlyList<string> StaleTopics { get; init; } = [];

    /// <summary>
    /// The topics whose data could not be converted to the configured shape. The key is the topic, and the value is the reason.
    /// </summary>
    public required IReadOnlyList<KeyValuePair<string, string>> FailedTopics { get; init; }

    /// <summary>The number of topics that the module reads.</summary>
    public required int TotalTopics { get; init; }

    /// <summary>
    /// The age of the data of each available topic. The key is the topic. The value is the time from the topic's newest entry to the
    /// capture of the input, in seconds, and is never negative.
    /// </summary>
    public required IReadOnlyList<KeyValuePair<string, double>> AgeSeconds { get; init; }

    /// <summary>
    /// The number of periods without a measured value in each available grid, and the number of padded entries in each window with
    /// <c>pad</c>. The key is the topic. The topic's <c>fill</c> defines the values that the input has for these periods.
    /// </summary>
    public IReadOnlyList<KeyValuePair<string, int>> FilledPeriods { get; init; } = [];

    /// <summary>
    /// The indexes of the periods whose values come from the topic's <c>fill</c> and not from a measurement, for each grid that has any. The key is the topic.
    /// </summary>
    public IReadOnlyList<KeyValuePair<string, IReadOnlyList<Range>>> FilledRanges { get; init; } = [];

    /// <summary>The names of the fields that a later topic overwrote with a different value when the fragments were merged.</summary>
    public required IReadOnlyList<string> Overwritten { get; init; }

    /// <summary>
    /// The number of available topics divided by <see cref="TotalTopics"/>, from 0.0 to 1.0. The ratio is 0.0 if the module reads no
    /// topics.
    /// </summary>
    public double AvailabilityRatio => TotalTopics == 0 ? 0.0 : (double)AvailableTopics.Count / TotalTopics;
}

/// <summary>
/// The immutable input of one module call: the fields that the station's topics provide, and a description of their quality.
/// </summary>
/// <remarks>Each topic contributes one fragment of named fields. Fragments are merged in the order of the module's topics, and a later
/// fragment overwrites a field of the same name. No fragment overwrites <c>stationId</c>. Field names are case-sensitive. Read a field as
/// JSON with <see cref="GetJson"/> or <see cref="GetElement"/>, or as numbers with <see cref="TryGetSeries"/>. <see cref="ToJson"/> returns
/// the whole input.</remarks>
public sealed class ModuleInput
{
    private readonly IReadOnlyList<TopicFragment> fragments;
    private readonly FieldOwners owners;

    // Boxed, because most inputs have none.
    private readonly object? span;

    /// <summary>
    /// Creates an input directly, for example in a unit test of a module. To get the inputs that a pipeline builds from records, use
    /// <c>PipelineRun</c>.
    /// </summary>
    /// <param name="station">The station id.</param>
    /// <param name="timeMs">When the call was triggered, in Unix milliseconds.</param>
    /// <param name="fragments">The fragments in merge order. A later fragment overwrites fields of the same name.</param>
    /// <param name="quality">The data quality that the input reports.</param>
    public ModuleInput(string station, long timeMs, IReadOnlyList<TopicFragment> fragments, DataQuality quality)
        : this(station, timeMs, fragments, quality, new FieldOwners(fragments))
    {
    }

    internal ModuleInput(string station, long timeMs, IReadOnlyList<TopicFragment> fragments, DataQuality quality, FieldOwners owners)
    {
        Station = station;
        TimeMs = timeMs;
        this.fragments = fragments;
        Quality = quality;
        this.owners = owners;
    }

    /// <summary>The station id. In the JSON form, this is the field <c>stationId</c>.</summary>
    public string Station { get; }

    /// <summary>When the call was triggered, in Unix milliseconds.</summary>
    public long TimeMs { get; }

    /// <summary>How complete and how fresh the input is.</summary>
    public DataQuality Quality { get; }

    /// <summary>
    /// The event-time window of this call, or null if the module's trigger is not a <c>window</c>. In the JSON form, this is the field
    /// <c>_window</c>.
    /// </summary>
    public EventSpan? Span { get => (EventSpan?)span; init => span = value; }

    /// <summary>
    /// The module's private state for this station, as one UTF-8 JSON object. It is the state that the latest successful call set with
    /// <see cref="ModuleResult.WithState"/>, or empty if no call has set one. The JSON form of the input does not contain it.
    /// </summary>
    public ReadOnlyMemory<byte> State { get; init; }

    /// <summary>
    /// True if the call only compares two versions of the module for a deployment. Its result and its state are discarded, so skip any side effect.
    /// </summary>
    public bool IsRehearsal { get; init; }

    /// <summary>What has triggered the call. Unless the creator of the input knows more, it has only the time of the input.</summary>
    internal CallCause Cause { get => field.TimeMs > 0 ? field : field with { TimeMs = TimeMs }; init; }

    /// <summary>The fragments in merge order. The creator of the input omits topics that contribute nothing.</summary>
    public IReadOnlyList<TopicFragment> Fragments => fragments;

    /// <summary>
    /// The names of the fields that the topics provide. The metadata fields <c>stationId</c>, <c>_window</c> and <c>_data_quality</c> are
    /// not included.
    /// </summary>
    public IEnumerable<string> Names => owners.Owners.Keys;

    /// <summary>Returns true if <see cref="Names"/> contains the name.</summary>
    public bool Contains(string name) => owners.OwnerOf(name) >= 0;

    /// <summary>Returns the value of a field as UTF-8 JSON, or empty memory if the input has no such field.</summary>
    public ReadOnlyMemory<byte> GetJson(string name) => OwnerOf(name)?.GetJson(name) ?? default;

    /// <summary>
    /// Parses the value of a field. If the input has no such field, the element's kind is <see cref="JsonValueKind.Undefined"/>. Every call
    /// parses the value again, so keep the element if you use it more than once.
    /// </summary>
    public JsonElement GetElement(string name)
    {
        var json = GetJson(name);
        if (json.IsEmpty) return default;
        // A record may be nested 64 levels deep, and the input adds a few levels around it.
        return JsonElement.Parse(json.Span, new JsonDocumentOptions { MaxDepth = 128 });
    }

    /// <summary>Gets a field as numbers. See <see cref="InputFragment.TryGetSeries"/> for the accepted shapes.</summary>
    /// <returns>False if the field is absent or is not a numeric series.</returns>
    public bool TryGetSeries(string name, out NumericSeries series)
    {
        if (OwnerOf(name) is { } fragment) return fragment.TryGetSeries(name, out series);
        series = default;
        return false;
    }

    /// <summary>Gets the period times of a grid as local times. See <see cref="InputFragment.TryGetTimes"/>.</summary>
    /// <returns>False if the field is absent or does not hold a grid's period times. Parse other times with
    /// <see cref="PayloadTime"/>.</returns>
    public bool TryGetTimes(string name, out ReadOnlyMemory<DateTime> times)
    {
        if (OwnerOf(name) is { } fragment) return fragment.TryGetTimes(name, out times);
        times = default;
        return false;
    }

    /// <summary>Returns the offset from UTC of the newest local time in a grid's field. It is zero if the field belongs to no grid.</summary>
    public TimeSpan GetUtcOffset(string name) => TimeSpan.FromMilliseconds(OwnerOf(name)?.Form.UtcOffsetMs ?? 0);

    /// <summary>Returns the whole input, including its metadata fields, as one UTF-8 JSON object. The caller owns the array.</summary>
    public byte[] ToJson()
    {
        using var buffer = new PooledBuffer();
        WriteTo(buffer);
        return buffer.ToArray();
    }

    /// <summary>
    /// Writes the JSON that <see cref="ToJson"/> returns. Most values go directly to the destination, without an intermediate copy.
    /// </summary>
    public void WriteTo(IBufferWriter<byte> destination)
    {
        using var frame = new PooledBuffer();
        destination.Write(frame.Add("{\"stationId\":"u8).AddString(Station).Written);
        foreach (var field in owners.EncodedFields)
        {
            destination.Write(field.Prefix);
            fragments[field.Owner].Fragment!.WriteJson(field.Name, destination);
        }

        frame.Clear();
        if (Span is { } span) Write(span, frame.Add(",\"_window\":"u8));
        WriteQuality(frame.Add(",\"_data_quality\":"u8));
        destination.Write(frame.Add("}"u8).Written);
    }

    /// <summary>Writes an event-time window as an object with <c>start</c> and <c>end</c> in ISO 8601, and <c>revision</c>.</summary>
    internal static void Write(EventSpan span, PooledBuffer json) =>
        json.Add("{\"start\":"u8).AddString(span.Start).Add(",\"end\":"u8).AddString(span.End).Add(",\"revision\":"u8)
            .AddNumber(span.Revision).Add("}"u8);

    /// <summary>
    /// Returns the fields that a later fragment overwrote with a different value. Each name appears once, in order of its first overwrite.
    /// </summary>
    internal static IReadOnlyList<string> FindOverwritten(IReadOnlyList<TopicFragment> fragments) =>
        new FieldOwners(fragments).FindOverwritten(fragments);

    /// <summary>The fields that the topics provide, in the order of the JSON form.</summary>
    internal EncodedField[] EncodedFields => owners.EncodedFields;

    /// <summary>Returns the index of the fragment that provides a field, or -1 if the input has no such field.</summary>
    internal int FragmentIndexOf(string name) => owners.OwnerOf(name);

    private InputFragment? OwnerOf(string name) => owners.OwnerOf(name) is >= 0 and var index ? fragments[index].Fragment : null;

    internal void WriteQuality(PooledBuffer json)
    {
        json.Add("{\"available_topics\":"u8).AddStrings(Quality.AvailableTopics).Add(",\"missing_topics\":"u8)
            .AddStrings(Quality.MissingTopics)
            .Add(",\"stale_topics\":"u8).AddStrings(Quality.StaleTopics).Add(",\"failed_topics\":{"u8);
        var failed = Quality.FailedTopics;
        var ages = Quality.AgeSeconds;
        var filled = Quality.FilledPeriods;
        for (var index = 0; index < failed.Count; index++)
            json.Separate(index).AddString(failed[index].Key).Add(":"u8).AddString(failed[index].Value);
        json.Add("},\"total_topics\":"u8).AddNumber(Quality.TotalTopics).Add(",\"availability_ratio\":"u8)
            .AddNumber(Quality.AvailabilityRatio)
            .Add(",\"age_seconds\":{"u8);
        for (var index = 0; index < ages.Count; index++)
            json.Separate(index).AddString(ages[index].Key).Add(":"u8).AddNumber(ages[index].Value);
        json.Add("},\"filled_periods\":{"u8);
        for (var index = 0; index < filled.Count; index++)
            json.Separate(index).AddString(filled[index].Key).Add(":"u8).AddNumber(filled[index].Value);
        if (Quality.FilledRanges.Count > 0) json.Add("},\"filled_ranges\":{"u8);
        for (var index = 0; index < Quality.FilledRanges.Count; index++)
        {
            var (topic, ranges) = Quality.FilledRanges[index];
            json.Separate(index).AddString(topic).Add(":["u8);
            for (var at = 0; at < ranges.Count; at++)
                json.Separate(at).Add("["u8).AddNumber(ranges[at].Start.Value).Add(","u8).AddNumber(ranges[at].End.Value).Add("]"u8);
            json.Add("]"u8);
        }

        json.Add("},\"overwritten\":"u8).AddStrings(Quality.Overwritten).Add("}"u8);
    }
}
