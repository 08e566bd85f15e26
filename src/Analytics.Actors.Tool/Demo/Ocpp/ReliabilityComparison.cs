using static System.FormattableString;
using static Analytics.Actors.Core.Times.Milliseconds;

namespace Analytics.Actors.Tool.Demo.Ocpp;

/// <summary>
/// Compares the results of the module <c>reliability</c> with the planted incidents. Its public properties are part of the demo's report.
/// </summary>
internal sealed class ReliabilityComparison
{
    /// <summary>A silence begins with the charger's last message, which can be one heartbeat interval before the disconnection.</summary>
    public const long ToleranceMs = SimulatedCharger.HeartbeatMs;

    private readonly List<string> wrongOutages = [], falseOutages = [], wrongAttempts = [];
    private readonly long endMs;
    private long largestErrorMs;

    /// <param name="alerts">The alerts up to <paramref name="endMs"/>.</param>
    /// <param name="figures">The figures at <paramref name="endMs"/>.</param>
    /// <param name="endMs">The end of the simulation.</param>
    public ReliabilityComparison(
        IncidentLedger planted, IEnumerable<GunAlert> alerts, IReadOnlyDictionary<GunKey, GunFigures> figures, long endMs)
    {
        this.endMs = endMs;
        var outagesByGun = planted.Outages.ToLookup(outage => outage.Gun);
        var attemptsByGun = planted.Attempts.ToLookup(attempt => attempt.Gun);
        // The alert that ends the flapping can have the time of the alert that began it.
        var alertsByGun = alerts.OrderBy(alert => alert.AtMs).ThenBy(alert => alert.Change != "flapping").ToLookup(alert => alert.Gun);
        foreach (var gun in planted.Guns.Union(alertsByGun.Select(group => group.Key)))
        {
            CompareAlerts([.. outagesByGun[gun]], [.. alertsByGun[gun]]);
            if (figures.GetValueOrDefault(gun) is { } reported)
            {
                CompareDowntime(gun, [.. outagesByGun[gun]], reported);
                CompareAttempts(gun, [.. attemptsByGun[gun]], reported);
            }
            else wrongAttempts.Add($"{gun} has no result");
        }

        var withDowntime = planted.Outages.Where(outage => outage.DownParts(endMs).Any());
        PlantedOutages = new(withDowntime.CountBy(outage => outage.Cause).ToDictionary(), StringComparer.Ordinal);
        PlantedAttempts = planted.Attempts.Count;
        var reasons = planted.Attempts.Select(attempt => attempt.Reason).OfType<string>();
        PlantedFailures = new(reasons.CountBy(reason => reason).ToDictionary(), StringComparer.Ordinal);
        ReportedAttempts = figures.Values.Sum(gun => gun.Attempts);
        ReportedFailures = figures.Values.Sum(gun => gun.FailedAttempts);
    }

    /// <summary>The number of outages by cause. An outage of a whole charger counts for each gun.</summary>
    public SortedDictionary<string, int> PlantedOutages { get; }

    /// <summary>The number of planted outages that have the right alerts.</summary>
    public int ReportedOutages { get; private set; }

    /// <summary>The largest distance between an alert and the start or the end of its outage.</summary>
    public double LargestErrorMinutes => Math.Round((double)largestErrorMs / MinuteMs, 2);

    public int PlantedAttempts { get; }

    /// <summary>The number of failed attempts by reason.</summary>
    public SortedDictionary<string, int> PlantedFailures { get; }

    public int ReportedAttempts { get; }
    public int ReportedFailures { get; }
    public IReadOnlyList<string> WrongOutages => wrongOutages;
    public IReadOnlyList<string> FalseOutages => falseOutages;
    public IReadOnlyList<string> WrongAttempts => wrongAttempts;

    private static string Time(long timeMs) => ChargerPayloads.Time(timeMs);

    private static long Distance(long timeMs, long fromMs, long untilMs) => Math.Abs(timeMs - Math.Clamp(timeMs, fromMs, untilMs));

    private void CompareAlerts(List<PlantedOutage> outages, List<GunAlert> alerts)
    {
        foreach (var outage in outages) CompareOutage(outage, alerts.FindAll(alert => Explains(outage, alert)));
        var unexplained = alerts.Where(alert => !outages.Exists(outage => Explains(outage, alert)));
        falseOutages.AddRange(
            unexplained.Select(alert => $"{alert.Gun} has the alert {alert.Change} ({alert.State}) at {Time(alert.AtMs)}"));

        bool Explains(PlantedOutage outage, GunAlert alert) => Distance(alert.AtMs, outage.FromMs, outage.UntilMs ?? endMs) <= ToleranceMs;
    }

    // The energy of an offline gun is known only after the silence. Depending on when the module runs, its alerts cover the silence or only
    // the idle parts.
    private void CompareOutage(PlantedOutage outage, List<GunAlert> alerts)
    {
        var parts = outage.DownParts(endMs).ToList();
        if (parts.Count == 0) return;
        var name = $"{outage.Gun} was {outage.Cause} from {Time(outage.FromMs)}{(outage.UntilMs is { } ms ? $" to {Time(ms)}" : " on")}";
        if (alerts is not [var first, ..])
        {
            wrongOutages.Add($"{name}, but has no alert");
            return;
        }

        var last = alerts[^1];
        // The module withholds the last alert of a flapping gun for an hour.
        var isWithheld = last.Change == "flapping" && outage.UntilMs > endMs - HourMs;
        var startErrorMs = Distance(first.AtMs, outage.FromMs, parts[0].FromMs);
        var endErrorMs = outage.UntilMs is { } untilMs && !isWithheld ? Distance(last.AtMs, parts[^1].UntilMs, untilMs) : 0;
        largestErrorMs = Math.Max(largestErrorMs, Math.Max(startErrorMs, endErrorMs));
        if (first.Change != "down" || first.State != outage.Cause || startErrorMs > ToleranceMs)
            wrongOutages.Add($"{name}, but its first alert is {first.Change} ({first.State}) at {Time(first.AtMs)}");
        else if (!isWithheld && (last.Change != (outage.UntilMs is null ? "down" : "up") || endErrorMs > ToleranceMs))
            wrongOutages.Add($"{name}, but its last alert is {last.Change} ({last.State}) at {Time(last.AtMs)}");
        else
            ReportedOutages++;
    }

    // Only silences have an uncertain start. The extra minute covers rounding and the corrected clocks.
    private void CompareDowntime(GunKey gun, List<PlantedOutage> outages, GunFigures reported)
    {
        var minutes = (double)outages.SelectMany(outage => outage.DownParts(endMs)).Sum(part => part.UntilMs - part.FromMs) / MinuteMs;
        var earlierMinutes = outages.Count(outage => outage.Cause == IncidentLedger.Offline) * ToleranceMs / MinuteMs;
        if (reported.DownMinutes < minutes - 1 || reported.DownMinutes > minutes + earlierMinutes + 1)
            wrongOutages.Add(Invariant($"{gun} was down for {minutes:0.#} minutes, but its result has {reported.DownMinutes:0.#}"));
    }

    private void CompareAttempts(GunKey gun, List<PlantedAttempt> attempts, GunFigures reported)
    {
        var failed = attempts.Count(attempt => attempt.Reason is not null);
        if (reported.Attempts == attempts.Count && reported.FailedAttempts == failed) return;
        wrongAttempts.Add(
            $"{gun} had {failed} failed attempts of {attempts.Count}, but its result has {reported.FailedAttempts} of {reported.Attempts}");
    }
}
