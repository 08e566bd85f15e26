using Analytics.Actors.Charging.Reliability;
using Analytics.Actors.Charging.Uptime;
using Analytics.Actors.Core.Configuration;
using Analytics.Actors.Core.Literals;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Records.Timestamps;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Tool.RecordFiles;
using static System.FormattableString;

namespace Analytics.Actors.Tool.Reporting.Statuses;

/// <summary>Builds a <see cref="FleetReport"/> from a history of statuses. The report has no attempts, sessions or energy.</summary>
/// <param name="zone">The zone of the report's days and hours, and of times without an offset unless the table names their zone.</param>
internal sealed class StatusReport(StatusLayout layout, LocalClock zone, long? sinceMs, long? untilMs, ChargerTable table, DataWarnings warnings)
{
    private const double UnknownShare = 0.1;
    private const long LongGapMs = 30 * Milliseconds.DayMs;

    private readonly long fromMs = sinceMs ?? long.MinValue, toMs = untilMs ?? long.MaxValue;
    private readonly FleetHours hours = new(zone);
    private readonly ErrorCodes errors = new();
    private readonly SortedDictionary<string, StatusCharger> chargers = new(StringComparer.Ordinal);
    private readonly Dictionary<StatusSubject, StatusRow> latest = [];

    private ServiceDates Service => field ??= new ServiceDates(table, fromMs, toMs, hours);

    /// <param name="notes">Receives sentences that say how the input is read.</param>
    /// <exception cref="BadArgumentsException">The dates are ambiguous, or no status is in the requested time.</exception>
    public FleetReport Read(StatusRows rows, FileSettings settings, long nowMs, List<string> notes)
    {
        rows.Sort(layout.RowZone ?? zone, nowMs);
        notes.Add($"Read {ReportFormat.Count(rows.Count, "row")} of statuses from {rows.Name} with these columns:");
        notes.AddRange(layout.Describe());
        var survey = new StatusSurvey(rows);
        if (survey.FirstMs >= toMs)
            throw new BadArgumentsException(
                string.Join('\n', warnings.Lines.Prepend($"{rows.Name} has no valid status in the requested time.")));
        if (survey.LastMs < fromMs)
            throw new BadArgumentsException(
                $"{rows.Name} ends at {RecordTimestamp.Format(survey.LastMs)}, which is before --since. Pass an earlier time.");

        var pollMs = layout.Choices.PollMs ?? survey.FindPollMs();
        notes.Add(pollMs > 0
            ? $"The rows are polls, one every {DurationText.Of(pollMs)}. If they are changes, pass --poll-interval none."
            : "The rows are changes, so a status lasts until the next row of its connector. If they are polls, pass --poll-interval TIME.");
        if (layout.Choices.PollMs is null && pollMs == 0 && survey.MostlyRepeats)
            layout.Doubts.Add(
                "Most rows repeat a status, but have no regular interval. If they are polls, pass --poll-interval to find the gaps.");
        Follow(rows, survey, pollMs);
        if (latest.Count > 1 && latest.Count == rows.Count)
            layout.Doubts.Add("Each connector has only one row, so the file probably has the current statuses. An uptime needs their history.");
        List<GunReport> guns = [.. chargers.Values.SelectMany(charger => charger.Guns)];
        foreach (var gun in guns) Finish(gun, survey.LastMs);
        return new FleetReport(
            Math.Max(survey.FirstMs, fromMs), Math.Min(survey.LastMs, toMs), zone, guns, hours.All, errors.Finish(guns),
            [Limits(pollMs), .. settings.Warnings ?? [], .. warnings.Lines, .. layout.Doubts.Select(doubt => $"uncertain: {doubt}")])
        {
            HasActivity = false,
        };
    }

    private static string Limits(long pollMs) =>
        "statuses-only: A history of statuses shows no attempts, sessions or energy. " + (pollMs > 0
        ? $"It also misses what happens between two polls, which are {DurationText.Of(pollMs)} apart."
        : "It also cannot show silence: a charger that loses its connection keeps its last status, so the uptime may be too high.");

    private void Follow(StatusRows rows, StatusSurvey survey, long pollMs)
    {
        var previousMs = survey.FirstMs;
        foreach (var (timeMs, same, areExpired) in new PollGaps(pollMs).Merge(rows.ByTime(), survey.LastMs))
        {
            if (!areExpired)
            {
                if (pollMs == 0) CheckGap(previousMs, same[0]);
                previousMs = timeMs;
            }

            if (timeMs >= toMs) return;
            foreach (var row in same)
            {
                if (areExpired) Expire(row, timeMs);
                else Apply(row, survey, isPoll: pollMs > 0);
            }
        }
    }

    private void Apply(StatusRow row, StatusSurvey survey, bool isPoll)
    {
        var content = row.Content;
        var id = content.Subject.Charger;
        if (!chargers.TryGetValue(id, out var charger)) chargers.Add(id, charger = NewCharger(id, row.TimeMs, survey));
        var isKnown = latest.TryGetValue(content.Subject, out var before);
        if (isKnown && before.TimeMs == row.TimeMs) CheckTie(before, row, isPoll);
        var beginsError = content.ErrorCode.Length > 0 && (!isKnown || before.Content.ErrorCode != content.ErrorCode);
        if (beginsError && row.TimeMs >= fromMs) errors.Add(id, content.ErrorCode);
        latest[content.Subject] = row;
        charger.Apply(content, row.TimeMs);
    }

    private void Expire(StatusRow row, long timeMs)
    {
        var subject = row.Content.Subject;
        chargers[subject.Charger].Expire(subject, timeMs);
        if (timeMs < fromMs) return;
        warnings.Add("poll-gap", () => $"Charger {subject.Charger}: The poll after {row.Place} is missing, so the state is unknown from "
            + $"{RecordTimestamp.Format(timeMs)} until the next poll.", subject.Charger);
    }

    // All connectors are observed from the first row of their charger.
    private StatusCharger NewCharger(string id, long firstMs, StatusSurvey survey)
    {
        Service.NoteMessage(id, firstMs);
        IReadOnlyCollection<string> names = survey.Guns[id];
        var wasOccupied = survey.OccupiedAsWhole.Contains(id);
        if (names.Count == 0)
        {
            names = [wasOccupied ? "1" : ChargerIds.WholeCharger];
        }
        else if (survey.OccupiedAsWhole.Count > 0 && survey.ReportedAsWhole.Contains(id))
        {
            warnings.Add("connector-zero", () => $"Charger {id}: Connector 0 stands for the whole charger, but it was occupied"
                + $"{(wasOccupied ? "" : " at other chargers")}. If the table numbers the connectors from 0, add 1 to each number.", id);
        }
        else if (names.Count > 1 && names.FirstOrDefault(name => Numbering.KeyOf(name) == "0") is { } zero && !survey.IsPaddedZeroOccupied)
        {
            warnings.Add("connector-zero", () => $"Charger {id}: {zero} counts as a connector, but is never occupied. "
                + "If it stands for the whole charger, write it as 0.", id);
        }

        return new StatusCharger(id, [.. names.OrderBy(name => name.Length).ThenBy(name => name, StringComparer.Ordinal).Select(NewGun)]);

        GunReport NewGun(string name)
        {
            var totals = new Totals();
            return new GunReport(id, name, totals, Service.NewHistory(id, totals));
        }
    }

    private void CheckTie(StatusRow before, StatusRow row, bool isPoll)
    {
        var (one, other) = (before.Content, row.Content);
        if (one.State == other.State) return;
        var isOrdered = !isPoll && before.File == row.File && row.File.IsOldestFirst;
        // A named connector often passes two working states within the resolution of the times.
        if (isOrdered && layout.Place.Gun is not null && IsUp(one.State) && IsUp(other.State)) return;
        warnings.Add("same-time",
            () => $"{before.Place} and {row.Place} give one connector different states at the same time, and the latter "
            + "counts. If they belong to different connectors, pass --gun COLUMN."
            + (isOrdered ? "" : " Otherwise sort the rows from the oldest to the newest.")
            + (isOrdered || !zone.IsFixed ? "" : " If local times repeat because the clocks have changed, pass --time-zone."),
            other.Subject.Charger);

        static bool IsUp(Availability state) => state is Availability.Available or Availability.Occupied;
    }

    private void CheckGap(long previousMs, StatusRow row)
    {
        if (Math.Min(row.TimeMs, toMs) <= fromMs || row.TimeMs - previousMs <= LongGapMs) return;
        warnings.Add("long-gap", () => $"There is no row from {RecordTimestamp.Format(previousMs)} to {RecordTimestamp.Format(row.TimeMs)} "
            + $"({row.Place}), so all statuses last for that time. If a time is wrong, exclude it with --since or --until.");
    }

    private void Finish(GunReport gun, long lastMs)
    {
        gun.Timeline!.Finish(lastMs);
        var unknownMs = gun.Totals.MsOf(Availability.Unknown);
        if (unknownMs <= UnknownShare * gun.Totals.ObservedMs) return;
        var percent = 100.0 * unknownMs / gun.Totals.ObservedMs;
        warnings.Add("unknown-state", () => Invariant($"Charger {gun.Station}, connector {gun.Gun}: The state is unknown for {percent:0}% ")
            + "of the time, and the uptime covers only the rest.", gun.Station);
    }
}
