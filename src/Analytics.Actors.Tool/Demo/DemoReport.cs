using System.Globalization;
using System.Text;
using System.Text.Json;
using Analytics.Actors.Core;
using Analytics.Actors.Tool.Demo.Verification;

namespace Analytics.Actors.Tool.Demo;

/// <summary>The median, 99th percentile and maximum of a set of latencies, in milliseconds.</summary>
internal sealed record LatencyReport(long P50, long P99, long Max)
{
    public static LatencyReport Of(LatencyHistogram latency) => new(latency.P50, latency.P99, latency.Max);

    /// <summary>Returns null if the histogram is empty.</summary>
    public static LatencyReport? IfAny(LatencyHistogram latency) => latency.Count > 0 ? Of(latency) : null;

    /// <summary>Formats the latency of steady traffic and of bursts as one line. Both include the warm-up.</summary>
    public static string Compare(LatencyReport? steady, LatencyReport? bursts) => $"whole run: steady {Quantiles(steady)}; bursts {Quantiles(bursts)}";

    public static string Quantiles(LatencyReport? latency) =>
        latency is null ? "p50 -, p99 -" : string.Create(CultureInfo.InvariantCulture, $"p50 {latency.P50} ms, p99 {latency.P99} ms");
}

/// <summary>The report section that compares the dead letters read back with the invalid items that were sent.</summary>
internal sealed record DeadLetterReport(long Expected, int Missing, int Unexpected, int Repeated, IReadOnlyList<string> Examples)
{
    public static DeadLetterReport Of(long expected, DeadLetterDifferences differences, int examples) => new(
        expected, differences.Missing.Count, differences.Unexpected.Count, differences.Repeated.Count,
        [
            .. differences.Missing.Select(key => $"missing: {key}").Concat(differences.Unexpected.Select(key => $"unexpected: {key}"))
                .Concat(differences.Repeated.Select(key => $"repeated: {key}")).Take(examples),
        ]);
}

/// <summary>The report entry for a source partition where a shard applied different station events than were sent.</summary>
internal sealed record DifferenceReport(
    int Shard, string Topic, int Partition, long Expected, long Applied, long Lost, long Duplicated, string Explanation)
{
    public static DifferenceReport Of(ChecksumMismatch difference) => new(
        difference.Key.Shard, difference.Key.Topic, difference.Key.Partition, difference.Expected.Count, difference.Applied.Count,
        difference.Lost, difference.Duplicated, difference.Explanation);
}

/// <summary>
/// The demo's report. The ledger creates it, and the demo adds the nodes' counters and further checks. The leading properties are the
/// stable contract; the others explain the verdict. JSON field names are in snake case.
/// </summary>
internal sealed record DemoReport
{
    /// <summary>The length of the warm-up, during which nodes compile their code and windows fill.</summary>
    public const int SteadyFromSecond = 10;
    private const int NamedInBrief = 3;

    internal static readonly JsonSerializerOptions Format = new(ReadableJson.Indented)
    {
        PropertyNamingPolicy = JsonNamingPolicy.SnakeCaseLower,
    };

    /// <summary>The number of records that Kafka acknowledged.</summary>
    public required long RecordsIn { get; init; }

    /// <summary>The number of acknowledged records that were neither lost nor rejected as a whole.</summary>
    public required long RecordsApplied { get; init; }
    public required long RecordsLost { get; init; }
    public required long RecordsDuplicated { get; init; }
    public required int Stations { get; init; }
    public long Calls { get; init; }
    public long Results { get; init; }
    public long BatchesCompleted { get; init; }
    public long BatchesTimedOut { get; init; }
    public long BatchesWhole { get; init; }
    public required long Uploads { get; init; }
    public required long DeadLetters { get; init; }
    /// <summary>How long records were produced.</summary>
    public double Seconds { get; init; }
    public double RecordsPerSecond => Seconds > 0 ? Math.Round(RecordsIn / Seconds, 1) : 0;

    /// <summary>
    /// The latency from the acknowledgement of the record that completed a trigger. For charging orders, it starts when their one-second
    /// window closes.
    /// </summary>
    public required LatencyReport LatencyMs { get; init; }

    /// <summary>
    /// The latencies that start after the warm-up, including those during later bursts. All figures are 0 in a shorter run.
    /// </summary>
    public required LatencyReport LatencySteadyMs { get; init; }

    /// <summary>The latencies that start during the warm-up.</summary>
    public LatencyReport LatencyWarmUpMs => LatencyReport.Of(LatencyDetailsMs.WarmUp);

    /// <summary>
    /// The latency of steady traffic: the part of <see cref="LatencyMs"/> that starts outside all bursts. See <see cref="BurstLatency"/>.
    /// </summary>
    public required LatencyHistogram LatencyBetweenBurstsMs { get; init; }

    /// <summary>The rest of <see cref="LatencyMs"/>, which starts while the cluster works on a burst.</summary>
    public required LatencyHistogram LatencyDuringBurstsMs { get; init; }

    /// <summary>The time during which the cluster worked on bursts.</summary>
    public required double BurstSeconds { get; init; }

    /// <summary>"passed" or "failed".</summary>
    public string Verdict => Checks.All(check => check.Passed) ? "passed" : "failed";

    /// <summary>"passed" if <see cref="LedgerSelfCheck"/> detected every injected fault, otherwise "failed".</summary>
    public string Canary => LedgerSelfCheck.Judge(CanaryFaults).Passed ? "passed" : "failed";
    public required IReadOnlyList<LedgerCheck> Checks { get; init; }

    /// <summary>The number of records that were rejected as a whole. Each became a dead letter.</summary>
    public required long RecordsRejected { get; init; }

    /// <summary>The number of expected station events. A global record counts once per shard.</summary>
    public required long PartsExpected { get; init; }
    public required long PartsApplied { get; init; }
    public required IReadOnlyList<ModuleReport> Modules { get; init; }
    public required LatencyDetails LatencyDetailsMs { get; init; }
    public required DeadLetterReport DeadLetterDifferences { get; init; }
    public required IReadOnlyDictionary<string, long> BadRecords { get; init; }
    public required IReadOnlyList<DifferenceReport> Differences { get; init; }
    public required IReadOnlyList<UploadFault> UploadFaults { get; init; }
    public required long UploadRepeats { get; init; }
    public required long UploadsUnchecked { get; init; }
    public required long ResultsRead { get; init; }
    public required IReadOnlyList<PlantedFault> CanaryFaults { get; init; }

    /// <summary>0 if all checks passed, otherwise 1.</summary>
    [System.Text.Json.Serialization.JsonIgnore]
    public int ExitCode => Verdict == "passed" ? 0 : 1;

    public string ToJson() => JsonSerializer.Serialize(this, Format);

    /// <summary>Returns the human-readable report: the figures, then the checks, with the findings of the failed ones.</summary>
    /// <param name="isBrief">True to keep the figures visible on a screen by listing only the first checks that passed.</param>
    public string ToText(bool isBrief = false)
    {
        var text = new StringBuilder();
        void Line(FormattableString line) => text.AppendLine(line.ToString(CultureInfo.InvariantCulture));
        var lost = RecordsLost;
        var doubled = RecordsDuplicated;
        var (steady, warmUp) = (LatencySteadyMs, LatencyWarmUpMs);
        Line($"records       {RecordsIn:N0} in, {RecordsApplied:N0} applied, {RecordsRejected:N0} rejected, {lost:N0} lost, {doubled:N0} duplicated");
        Line($"              {RecordsPerSecond:N0} records/s for {Seconds:N1} s from {Stations:N0} stations");
        Line($"modules       {Calls:N0} calls, {Results:N0} results");
        foreach (var module in Modules)
        {
            if (module.HandlerOutcomes is { } outcomes)
                Line($"              {module.Module}: {module.ReadyStations:N0} ready stations; handler: {outcomes}");
            else Line($"              {module.Module}: {module.CalledStations:N0} of {module.ReadyStations:N0} ready stations");
        }

        var ended = BatchesCompleted + BatchesTimedOut;
        Line($"batches       {BatchesWhole:N0} of {ended:N0} whole, {BatchesTimedOut:N0} timed out, {Uploads:N0} uploads consumed");
        Line($"dead letters  {DeadLetters:N0} consumed, {DeadLetterDifferences.Expected:N0} expected");
        Line($"warm-up       p50 {warmUp.P50} ms, p99 {warmUp.P99} ms, max {warmUp.Max} ms in the first {SteadyFromSecond} s");
        if (LatencyDetailsMs.Steady.Count == 0) Line($"latency       no uploads after the warm-up");
        else Line($"latency       p50 {steady.P50} ms, p99 {steady.P99} ms, max {steady.Max} ms after the warm-up");
        if (isBrief)
        {
            Line($"              {LatencyReport.Compare(LatencyReport.IfAny(LatencyBetweenBurstsMs), LatencyReport.IfAny(LatencyDuringBurstsMs))}");
            return text.Append(Checked()).ToString();
        }

        Line($"whole run     p50 {LatencyMs.P50} ms, p99 {LatencyMs.P99} ms, max {LatencyMs.Max} ms");
        Kind("steady traffic", LatencyBetweenBurstsMs, isAlwaysShown: true);
        Kind(FormattableString.Invariant($"during bursts ({BurstSeconds:N1} s)"), LatencyDuringBurstsMs, isAlwaysShown: true);
        Kind("events", LatencyDetailsMs.Events);
        Kind("charging orders, from window close", LatencyDetailsMs.Orders);
        Kind("dependent modules", LatencyDetailsMs.Chained);
        Kind("revisions, and slow batches with missing stations", LatencyDetailsMs.Deadline);
        Kind("calls with incomplete input", LatencyDetailsMs.Incomplete);
        return text.Append(Checked()).ToString();

        string Checked()
        {
            // The first check only repeats the number of records.
            var passed = Checks.Skip(1).Where(check => check.Passed).ToList();
            var shown = isBrief ? [.. passed.Take(NamedInBrief), .. Checks.Where(check => !check.Passed)] : Checks;
            var left = Checks.Count - shown.Count;
            return string.Join(Environment.NewLine,
                ["", .. shown.Select(check => $"{(check.Passed ? "ok    " : "FAILED")} {check.Name}{(check.Detail.Length > 0 ? ": " : "")}{check.Detail}"),
                .. left > 0 ? [$"ok     {left} more checks (for the full report, use --report FILE or a pipe)"] : Array.Empty<string>(), "",
                Verdict, ""]);
        }

        void Kind(string name, LatencyHistogram latency, bool isAlwaysShown = false)
        {
            if (latency.Count > 0)
                Line($"              {name}: {latency.Count:N0}, p50 {latency.P50} ms, p99 {latency.P99} ms, max {latency.Max} ms");
            else if (isAlwaysShown) Line($"              {name}: no uploads");
        }
    }
}
