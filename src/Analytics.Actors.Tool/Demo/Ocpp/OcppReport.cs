using System.Globalization;
using System.Text;
using System.Text.Json;
using Analytics.Actors.Tool.Demo.Verification;

namespace Analytics.Actors.Tool.Demo.Ocpp;

/// <summary>The number of chargers of one simulated model.</summary>
internal sealed record ModelCount(string Model, int Chargers);

/// <summary>The number of chargers for which a module has uploaded a result.</summary>
internal sealed record ModuleResults(string Module, int StationsWithResult);

/// <summary>The report of <c>demo --ocpp</c>. JSON field names are in snake case.</summary>
internal sealed record OcppReport
{
    /// <summary>"passed" or "failed".</summary>
    public string Verdict => Checks.All(check => check.Passed) ? "passed" : "failed";
    public required int Stations { get; init; }
    public required long RecordsIn { get; init; }

    /// <summary>The number of records that are OCPP frames.</summary>
    public required long Frames { get; init; }
    public required long Calls { get; init; }
    public required long Uploads { get; init; }
    public required long DeadLetters { get; init; }
    public required double Seconds { get; init; }
    public required IReadOnlyList<LedgerCheck> Checks { get; init; }
    public required IReadOnlyList<ModelCount> Models { get; init; }
    public required IReadOnlyList<ModuleResults> Modules { get; init; }
    public required EnergyComparison Energy { get; init; }
    public required ReliabilityComparison Reliability { get; init; }

    public string ToJson() => JsonSerializer.Serialize(this, DemoReport.Format);

    public string ToText()
    {
        var text = new StringBuilder();
        void Line(FormattableString line) => text.AppendLine(line.ToString(CultureInfo.InvariantCulture));
        Line($"chargers      {Stations:N0}, with {ChargerFleet.PastDays} past days");
        foreach (var model in Models) Line($"              {model.Chargers:N0} x {model.Model}");
        Line($"records       {RecordsIn:N0} in {Seconds:N1} s, including {Frames:N0} OCPP frames");
        Line($"energy        {Energy.ChargedKwh:N2} kWh charged, {Energy.InputKwh:N2} kWh in module inputs");
        Line($"              {Energy.GunHours:N0} connector-hours compared, largest error {Energy.LargestErrorKwh:0.0000} kWh");
        var outages = Reliability.PlantedOutages;
        var failures = Reliability.PlantedFailures;
        Line($"outages       {outages.Values.Sum():N0} planted: {Counts(outages)}");
        Line($"              {Reliability.ReportedOutages:N0} reported, largest error {Reliability.LargestErrorMinutes:0.0} min");
        Line($"attempts      {Reliability.PlantedAttempts:N0} planted, {failures.Values.Sum():N0} failed: {Counts(failures)}");
        Line($"              {Reliability.ReportedAttempts:N0} reported, {Reliability.ReportedFailures:N0} failed");
        Line($"modules       {Calls:N0} calls, {Uploads:N0} uploads consumed");
        foreach (var module in Modules)
            Line($"              {module.Module}: results for {module.StationsWithResult:N0} of {Stations:N0} chargers");
        text.AppendLine();
        foreach (var check in Checks)
            Line($"{(check.Passed ? "ok    " : "FAILED")} {check.Name}{(check.Detail.Length > 0 ? ": " : "")}{check.Detail}");
        return text.AppendLine().AppendLine(Verdict).ToString();
    }

    private static string Counts(SortedDictionary<string, int> counts) =>
        string.Join(", ", counts.Select(count => FormattableString.Invariant($"{count.Value:N0} {count.Key}")));
}
