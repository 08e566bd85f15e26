using System.Runtime.InteropServices;
using System.Text.Json;
using Analytics.Actors.Core.Literals;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Tool.Suggest.Sessions;
using static System.FormattableString;

namespace Analytics.Actors.Tool.Reporting;

/// <summary>
/// Builds a <see cref="FleetReport"/> from tables of sessions. Such tables have no statuses, so the report has no uptime.
/// </summary>
/// <param name="zone">The zone of the report's days and hours.</param>
/// <param name="rowZone">The zone of times without an offset.</param>
/// <param name="costs">Null if the report has no revenue.</param>
internal sealed class SessionReport(SessionLayout layout, LocalClock zone, LocalClock rowZone, SessionCosts? costs)
{
    private const int CurrenciesShown = 5;

    private readonly SessionSet sessions = new(layout);

    // The first spelling of each connector of a station.
    private readonly Dictionary<(string? Station, string Key), string> spellings = [];

    /// <summary>Takes the rows of a file. A session that is already known counts once, as it does in a pipeline.</summary>
    public void Add(SessionFile file, CancellationToken cancellation)
    {
        if (!file.Records.Any())
            throw new BadArgumentsException($"{file.Name} has no rows of sessions. Pass only tables with the same columns.");
        if (layout.Required.Where(column => !file.Has(column)).ToList() is [_, ..] missing)
        {
            throw new BadArgumentsException($"{file.Name} lacks columns of {layout.Rows.Name}: {SessionRows.List(missing)}. "
                + "Give the columns the same names in all files, or report each file separately.");
        }

        foreach (var record in file.Records)
        {
            cancellation.ThrowIfCancellationRequested();
            var row = file.RowOf(record);
            var session = SessionCells.Of(layout, row, record.Line).In(rowZone) with { Cost = costs?.Read(row) };
            if (session.Gun is { } gun)
                session = session with { Gun = CollectionsMarshal.GetValueRefOrAddDefault(spellings, (session.Station, Numbering.KeyOf(gun)), out _) ??= gun };
            var place = () => Invariant($"at {file.Name}:{record.Line}");
            if (sessions.Check(session, place)) sessions.Add(session, layout.Identity.HashOf(row), place);
        }
    }

    /// <param name="fileWarnings">The warnings from reading the files.</param>
    /// <param name="tables">Receives each session of the report, in the order of their ends.</param>
    /// <exception cref="BadArgumentsException">No session is in the requested time.</exception>
    public FleetReport Finish(long? sinceMs, long? untilMs, IEnumerable<string> fileWarnings, ReportCsv? tables)
    {
        var hours = new FleetHours(zone);
        var (fromMs, toMs) = (sinceMs ?? long.MinValue, untilMs ?? long.MaxValue);
        var covered = sessions.Sessions.Where(session => session.PlausibleEndMs >= fromMs && session.StartMs < toMs)
            .OrderBy(session => session.PlausibleEndMs).ToList();
        if (covered.Count == 0)
            throw new BadArgumentsException(
                string.Join('\n', Warnings().Prepend($"{layout.Rows.Name} has no valid session in the requested time.")));

        Dictionary<(string Station, string? Gun), Totals> guns = [];
        foreach (var session in covered)
        {
            var totals = CollectionsMarshal.GetValueRefOrAddDefault(guns, (session.Station!, session.Gun), out _) ??= new Totals();
            totals.EnergyKwh += Spread(session, fromMs, toMs, hours);
            if (session.PlausibleEndMs >= toMs) continue;
            Count(session, totals);
            Count(session, hours.At(session.PlausibleEndMs));
            string[] warnings = session.Fault == SessionFault.None ? [] : [KindOf(session.Fault)];
            tables?.Add(new ReportedSession(
                session.Station!, session.Gun, session.Id ?? "", session.StartMs!.Value, session.PlausibleEndMs, session.Kwh, null, null,
                [], warnings));
        }

        List<GunReport> reports =
        [
            .. guns.OrderBy(gun => gun.Key.Station, StringComparer.Ordinal).ThenBy(gun => gun.Key.Gun?.Length)
                .ThenBy(gun => gun.Key.Gun, StringComparer.Ordinal)
                .Select(gun => new GunReport(gun.Key.Station, gun.Key.Gun, gun.Value, null) { HasStatuses = false }),
        ];
        var firstMs = Math.Max(fromMs, covered.Min(session => session.StartMs!.Value));
        var paid = covered.Where(session => session.PlausibleEndMs < toMs).Select(session => session.Cost).ToList();
        List<string> currencies = [.. paid.Select(cost => cost?.Currency ?? "").Where(name => name.Length > 0).Distinct()];
        return new FleetReport(firstMs, Math.Min(toMs, covered[^1].PlausibleEndMs), zone, reports, hours.All, [],
            [.. fileWarnings, .. CostWarnings(currencies, paid.Count(cost => cost is null)), .. Warnings()])
        {
            CostColumn = currencies.Count > 1 ? null : costs?.Column.Label,
        };
    }

    private static void Count(TableSession session, Totals totals)
    {
        totals.Sessions++;
        totals.Revenue += session.Cost?.Amount ?? 0;
        if (session.DurationMs is not { } durationMs) return;
        totals.TimedSessions++;
        totals.SessionMs += durationMs;
    }

    // Returns the energy within the range.
    private static double Spread(TableSession session, long fromMs, long toMs, FleetHours hours)
    {
        var startMs = session.StartMs!.Value;
        var kwh = session.Kwh ?? 0;
        var endMs = Math.Max(session.PlausibleChargedMs, startMs + 1);
        var within = 0.0;
        for (var atMs = Math.Max(startMs, fromMs); atMs < Math.Min(endMs, toMs);)
        {
            var nextMs = Math.Min(Math.Min(endMs, toMs), hours.Periods.StartOf(hours.Periods.IndexOf(atMs) + 1));
            var share = kwh * (nextMs - atMs) / (endMs - startMs);
            hours.At(atMs).EnergyKwh += share;
            within += share;
            atMs = nextMs;
        }

        return within;
    }

    private static string KindOf(SessionFault fault) => JsonNamingPolicy.KebabCaseLower.ConvertName(fault.ToString());

    private IEnumerable<string> CostWarnings(List<string> currencies, int withoutCost)
    {
        if (currencies.Count > 1)
            yield return $"mixed-currencies: The amounts are in {string.Join(", ", currencies.Take(CurrenciesShown))}, so the report has no revenue.";
        else if (costs is not null && withoutCost > 0)
            yield return Invariant($"no-cost: Sessions without an amount in {costs.Column.Label}: {withoutCost:N0}. They add no revenue.");
    }

    private IEnumerable<string> Warnings()
    {
        foreach (var (fault, rows) in sessions.Faults)
        {
            var effect = fault is SessionFault.NoStation or SessionFault.NoStart or SessionFault.EndBeforeStart ? "They were skipped."
                : fault is SessionFault.NoEnd or SessionFault.TooLong ? "They count in the hour of their start."
                : fault is SessionFault.NoEnergy or SessionFault.InvalidEnergy ? "They count as sessions without energy."
                : "They count as they are.";
            yield return $"{KindOf(fault)}: Rows {SessionChecks.Describe(fault)}: {rows}. {effect}";
        }

        foreach (var (kind, text) in sessions.Warnings) yield return $"{kind}: {text}";
        foreach (var doubt in layout.Rows.Doubts.Distinct()) yield return $"uncertain: {doubt}";
    }
}
