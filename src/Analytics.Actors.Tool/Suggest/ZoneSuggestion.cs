using Analytics.Actors.Core.Configuration;
using Analytics.Actors.Core.Times;

namespace Analytics.Actors.Tool.Suggest;

/// <summary>The time zone of times that have no offset, inferred from the record timestamps.</summary>
/// <param name="Zone">Null if the pipeline's time zone applies.</param>
/// <param name="Doubt">A sentence if no time zone fits; otherwise empty.</param>
internal sealed record ZoneSuggestion(LocalClock? Zone, long PeriodMs, string Doubt)
{
    public static ZoneSuggestion Infer(
        RecordSample sample, IEnumerable<SampleItem> items, FieldProfile time, long periodMs, LocalClock clock)
    {
        var newest = items.Where(
            item => FieldProfile.At(item.Json, time.Path) is { } value && FieldProfile.TimeOf(value) is { IsUtc: false })
            .GroupBy(item => item.Record, (record, rows) => (
                TimestampMs: sample.Records[record].TimestampMs ?? -1, NewestMs: rows.Max(row => Readings.TimeOf(row, time)) ?? -1))
            .Where(record => record.TimestampMs > 0).ToList();
        var zone = RowTimes.Zone(
            [.. newest.Select(record => record.NewestMs - record.TimestampMs)], periodMs, clock, newest.FirstOrDefault().TimestampMs);
        return new ZoneSuggestion(zone == clock ? null : zone, periodMs,
            newest.Count > 0 && zone is null
                ? $" Uncertain: the record timestamps match neither the time zone {clock.Text} nor any other." : "");
    }

    public void Declare(Declaration declaration, bool remarkIfUnknown)
    {
        if (remarkIfUnknown && Doubt.Length > 0) declaration.Remark(Doubt.TrimStart());
        if (Zone is null) return;
        var doubt = Zone != LocalClock.Utc && PeriodMs >= 30 * 60_000
            ? $" Uncertain: add {DurationText.Of(PeriodMs)} to the offset if each row is sent at the end of its period."
            : "";
        if (Zone != LocalClock.Utc)
            declaration.Zone = new PipelineZone(Zone, "the zone in which the event times match the record timestamps", doubt);
        declaration.Set("timeZone", Zone.Text,
            $"Inferred from the record timestamps. For daylight saving time, use a zone name such as \"Europe/Berlin\".{doubt}");
    }
}
