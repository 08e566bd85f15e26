using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Times;

namespace Analytics.Actors.Tool.Suggest;

/// <summary>
/// Generates a topic declaration from sample records: the envelope, the station id field, the event-time field and the window. Comments in
/// the output give the evidence for each choice and flag uncertain choices. The same records always give the same text.
/// </summary>
internal sealed class TopicSuggestion
{
    private const int StationsMax = 500;

    private readonly string topic;
    private readonly RecordSample sample;
    private readonly LocalClock clock;
    private readonly Declaration declaration;
    private readonly RecordLayout form;
    private readonly ILookup<string, SampleItem> byStation;
    private readonly FieldProfile? time;

    private TopicSuggestion(string topic, RecordSample sample, LocalClock clock, string? type)
    {
        this.topic = type ?? topic;
        this.sample = sample;
        this.clock = clock;
        declaration = new Declaration(topic) { Purpose = type ?? "data" };
        form = RecordLayout.Of(sample);
        byStation = form.Items.Where(item => form.StationOf(item) is not null)
            .ToLookup(item => form.StationOf(item)!, StringComparer.Ordinal);
        time = form.Fields.Where(profile => profile.IsScalar && profile.Times > profile.Count * 0.8 && profile.Count * 2 > form.Items.Count)
            .Where(profile => FieldNameHints.TimeRank(profile.Path) > 0).MaxBy(profile => FieldNameHints.TimeRank(profile.Path));
    }

    /// <summary>Returns the topic's entry for the pipeline file.</summary>
    /// <param name="clock">The pipeline's time zone, which applies to times without a zone.</param>
    public static Declaration Of(string topic, RecordSample sample, LocalClock clock, Selection selection)
    {
        var suggestion = new TopicSuggestion(
            topic, sample.Select(selection), clock, selection.Type is { } type && FieldNameHints.Plain(type).Length > 0 ? type : null);
        sample.DeclareUnwrap(suggestion.declaration);
        selection.Declare(suggestion.declaration);
        suggestion.DeclareEnvelope();
        if (suggestion.form.Station is null) suggestion.DeclareGlobal();
        else suggestion.DeclareStations(sample);
        return suggestion.declaration;
    }

    private void DeclareEnvelope()
    {
        // A node reads each row of Canal by itself.
        if (form.Envelope is [{ Kind: EnvelopeKind.Object }] || sample.Unwrap.Contains(Wrapping.Canal)) return;
        var forms = form.Envelope.Select(ValueOf).ToList();
        declaration.Set("envelope", forms is [var only] ? only : DeclaredValue.List(forms),
            form.Envelope[0].Member is null ? "" : "The field that contains the list of items.");
    }

    private static DeclaredValue ValueOf(EnvelopeForm envelope) => envelope.Member switch
    {
        null => DeclaredValue.Of(envelope.Kind.ToString().ToLowerInvariant()),
        // As plain strings, these field names would be read as envelope kinds.
        "object" or "list" => new DeclaredValue.ObjectBuilder().With("member", envelope.Member).Inline(),
        var name => DeclaredValue.Of(name),
    };

    private void DeclareGlobal()
    {
        if (sample.Encoded.AdviseKeys(sample.Records) is { } advice)
        {
            declaration.LeaveOpen("station", ["the record key"], $"No field contains a station id.{advice}");
            return;
        }

        var lists = form.Fields.Where(profile => profile.ObjectLists > 0 && !profile.Path.Contains('.', StringComparison.Ordinal))
            .Select(member => DeclaredValue.Of(member.Path)).ToList();
        declaration.Set("scope", "global", KeyHint is { } keys ? $"Uncertain: no field contains a station id{keys}."
            : form.Envelope[0].Member is null && lists.Count > 0
            ? $"Uncertain: no field contains a station id. If the entries of {string.Join(" or ", lists)} do, set \"envelope\" to that list "
                + "and \"station\" to the path of the id in an entry."
            : "No field contains a station id, so the data applies to all stations.");
        var fields = Fields(form.Fields);
        if (form.Envelope[0].Member is { } list)
            declaration.Set("shape", Declaration.Shape("columns").With("list", list).Inline(), "The module input has one list per field.");
        if (fields is not null) declaration.Set("fields", fields);
    }

    private void DeclareStations(RecordSample whole)
    {
        var station = form.Station!;
        var others = form.Fields.Where(
            profile => profile != station && profile.IsScalar && FieldNameHints.StationRank(profile.Path) > FieldNameHints.Unlikely)
            .Select(profile => $"{profile.Path} ({profile.Distinct:#,0} distinct)").ToList();
        if (OpenChoices.TryLeaveStation(declaration, whole, station)) return;
        declaration.Set("station", station.Path,
            $"{byStation.Count:#,0} {(byStation.Count == 1 ? "station" : "stations")}. The field is present {Share(station.Count)}."
                + (others.Count > 0 ? $" Uncertain: the station id could also be {string.Join(" or ", others)}." : "")
                + (FieldNameHints.StationRank(station.Path) <= FieldNameHints.Unlikely
                    ? $" Uncertain: no field name suggests a station id{KeyHint}." : ""));
        if (byStation.Max(items => items.Count()) is < 3 and var most)
            declaration.Remark($"Uncertain: the sample has at most {(most == 1 ? "one item" : "two items")} per station, "
                + "which is too few to infer the update mode. Sample more records.");
        var periodMs = time is null
            ? null : RowTimes.Period(byStation.Take(StationsMax).Select(rows => rows.Select(TimeOf).OfType<long>()));
        if (time is not null) DeclareTime(periodMs ?? 0);
        var shape = new ShapeSuggestion(declaration, topic, form, byStation, time, periodMs);
        if (!shape.Declare() && Fields(form.Fields.Where(profile => profile != station)) is { } fields) declaration.Set("fields", fields);
    }

    // A gateway may put the station id into the record key, because a charger's messages do not contain it.
    private string? KeyHint =>
        sample.Records.Select(sample.Encoded.KeyOf).OfType<string>().Distinct().Take(3)
            .ToList() is { Count: > 1 } keys
            ? $", but the record keys may be station ids: {string.Join(", ", keys)}"
            : null;

    private void DeclareTime(long periodMs)
    {
        if (OpenChoices.TryLeaveTime(declaration, form.Fields.Where(profile => profile.Times > profile.Count * 0.8), time!, form.Items)) return;
        var zone = ZoneSuggestion.Infer(sample, form.Items, time!, periodMs, clock);
        declaration.Set("time", time!.Path, $"The event time. The field is present {Share(time.Count)}.{zone.Doubt}");
        zone.Declare(declaration, remarkIfUnknown: false);
    }

    private DeclaredValue? Fields(IEnumerable<FieldProfile> profiles) => FieldList.Write(profiles, form.Items.Count, hasTypes: true);

    private long? TimeOf(SampleItem item) => RowTimes.WallClockMs(FieldProfile.At(item.Json, time!.Path));

    private string Share(int count) => FieldList.Share(count, form.Items.Count);
}
