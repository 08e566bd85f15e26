using System.Diagnostics;
using Analytics.Actors.Charging.Chargers;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Kafka;
using Analytics.Actors.Node.Hosting;
using Analytics.Actors.Tool.Demo.Fleet;
using Analytics.Actors.Tool.Demo.Verification;
using Analytics.Actors.Tool.Terminal;
using static Analytics.Actors.Core.Times.Milliseconds;

namespace Analytics.Actors.Tool.Demo.Ocpp;

/// <summary>
/// Runs <c>demo --ocpp</c> on a single node. The chargers send their past days as fast as the node accepts them, and then run in real time.
/// At the end, the demo compares the module inputs with the charged energy, and the results of <c>reliability</c> with the planted
/// incidents.
/// </summary>
internal sealed class OcppDemo(DemoOptions options, PipelineConfiguration pipeline, TextWriter output)
{
    public const int DefaultChargers = 6, ChargersMax = 1_000;
    private const string RecordedModule = "load_prediction";
    private const int ExamplesShown = 3;
    private const long MidnightMarginMs = 20_000;
    private static readonly TimeSpan SiteInterval = TimeSpan.FromSeconds(10), PollInterval = TimeSpan.FromMilliseconds(100);

    // The node can wait this long for reordered messages before it reports a session. The wait counts toward the demo's duration.
    private static readonly TimeSpan SessionWait = TimeSpan.FromMilliseconds(Charger.ReorderWaitMs);

    private readonly InputRecorder inputs = new(pipeline.TimeZone);
    private IReadOnlyList<GunAlert>? alertsBeforeShutdown;

    /// <summary>The OCPP pipeline that comes with the program.</summary>
    public static string PipelineFile { get; } = Path.Combine(AppContext.BaseDirectory, "cluster-config", "pipeline.ocpp.json");

    /// <summary>The Kafka topic of the frames.</summary>
    public string Topic { get; } = pipeline.Topics[ScheduleTopics.RealtimeData].SourceName;

    /// <summary>Returns the node's dependencies with a load_prediction whose inputs are recorded.</summary>
    public NodeDependencies RecordInputs(NodeDependencies dependencies) => dependencies with
    {
        Modules = RecordInputs(dependencies.Modules),
        ModulesOf = dependencies.ModulesOf is { } modulesOf ? changed => RecordInputs(modulesOf(changed)) : null,
    };

    /// <summary>Starts the node, runs the demo and prints its report. Returns the exit code.</summary>
    public async Task<int> RunAsync(DemoBroker broker, IDemoCluster cluster, CancellationToken cancellation)
    {
        var outputs = new UploadCollector(
            broker.Topics.DeadLetters, [.. pipeline.Handlers.Select(handler => handler.OutputTopic)],
            pipeline.Modules[ReliabilityResults.Module].OutputTopic);
        await using var view = new DemoView(cluster, outputs.Progress, pipeline, options.Duration);
        view.Show();
        await cluster.StartAsync(cancellation).ConfigureAwait(false);
        await using var reader = new DataConsumer(broker.Kafka, $"{broker.Group}.read-back", outputs);
        foreach (var partition in broker.OutputPartitions) await reader.Assign(partition, 0).ConfigureAwait(false);
        // The past days are sent so fast that one partition could be hours ahead of another, and the chargers of the other would seem
        // offline.
        using var producer = new StationProducer(broker.Kafka, topic => topic == Topic ? 1 : broker.SourcePartitions[topic]);
        await producer.PrepareAsync(broker.SourcePartitions.Keys, DemoRunner.PrepareLimit).ConfigureAwait(false);

        var fleet = new ChargerFleet(Topic, options.Stations, options.Seed, pipeline.TimeZone, DemoFeed.NowMs);
        var run = new Run(cluster, fleet, new OcppFeed(producer, cluster, Topic, options.Faults), outputs, view, Stopwatch.StartNew());
        List<string> unfinished = [];
        try
        {
            await SimulateAsync(run, cancellation).ConfigureAwait(false);
        }
        catch (TimeoutException stalled)
        {
            unfinished.Add(stalled.Message);
        }

        var report = await StopAndCheckAsync(run, unfinished).ConfigureAwait(false);
        await view.DisposeAsync().ConfigureAwait(false);
        await output.WriteLineAsync(Screen.Fit(report.ToText(), Screen.Width)).ConfigureAwait(false);
        if (options.Report is { } file) await File.WriteAllTextAsync(file, report.ToJson(), CancellationToken.None).ConfigureAwait(false);
        return report.Verdict == "passed" ? 0 : 1;
    }

    private Dictionary<string, IModule> RecordInputs(IReadOnlyDictionary<string, IModule> modules) =>
        modules.ToDictionary(module => module.Key, module => module.Key == RecordedModule ? inputs.Wrap(module.Value) : module.Value,
            StringComparer.Ordinal);

    // Ctrl-C during the past days ends the demo without a report, because the modules cannot have results yet. Afterwards it only ends the
    // live phase.
    private async Task SimulateAsync(Run run, CancellationToken cancellation)
    {
        var fleet = run.Fleet;
        var feed = run.Feed;
        run.View.Phase = "sending past days";
        await feed.SendAsync(fleet.FramesUntil(fleet.LiveFromMs), cancellation).ConfigureAwait(false);
        await DrainAsync(run, cancellation).ConfigureAwait(false);

        run.View.StartRunning();
        var live = Stopwatch.StartNew();
        var sitesDue = TimeSpan.Zero;
        do
        {
            await feed.SendAsync(fleet.FramesUntil(DemoFeed.NowMs), CancellationToken.None).ConfigureAwait(false);
            if (live.Elapsed >= sitesDue)
            {
                await feed.SendAsync(fleet.SiteRecords(DemoFeed.NowMs).Concat(fleet.Parameters(DemoFeed.NowMs)), CancellationToken.None)
                    .ConfigureAwait(false);
                sitesDue = live.Elapsed + SiteInterval * Math.Max(1, options.Stations / 100);
            }

            await Task.Delay(PollInterval, CancellationToken.None).ConfigureAwait(false);
        }
        while (live.Elapsed < options.Duration - SessionWait && !cancellation.IsCancellationRequested && !run.Cluster.HasFailed);

        run.View.Phase = "draining";
        await feed.SendAsync(fleet.Finish(), CancellationToken.None).ConfigureAwait(false);
        await feed.FlushAsync(CancellationToken.None).ConfigureAwait(false);
        await Task.Delay(SessionWait, CancellationToken.None).ConfigureAwait(false);
        await AvoidMidnightAsync().ConfigureAwait(false);
        await DrainAsync(run, CancellationToken.None).ConfigureAwait(false);
        alertsBeforeShutdown = run.Outputs.Reliability.Alerts;
        await feed.SendAsync(fleet.ShutDown(DemoFeed.NowMs), CancellationToken.None).ConfigureAwait(false);
        // A correction of a closed hour does not trigger a call, so the parameters trigger a last one.
        await feed.SendAsync(fleet.Parameters(DemoFeed.NowMs), CancellationToken.None).ConfigureAwait(false);
        await DrainAsync(run, CancellationToken.None).ConfigureAwait(false);
    }

    // The first result of a day has the figures of the completed day, so the last statuses must follow the timers of midnight.
    private Task AvoidMidnightAsync()
    {
        var nowMs = DemoFeed.NowMs;
        var waitMs = pipeline.TimeZone.StartOfPeriod(nowMs + MidnightMarginMs, DayMs) + MidnightMarginMs - nowMs;
        return Task.Delay(TimeSpan.FromMilliseconds(Math.Max(0, waitMs)), CancellationToken.None);
    }

    private static async Task DrainAsync(Run run, CancellationToken cancellation)
    {
        await run.Feed.FlushAsync(cancellation).ConfigureAwait(false);
        var monitor = new StallMonitor(TimeProvider.System);
        while (monitor.IdlePolls < run.Cluster.IdlePolls)
        {
            await Task.Delay(PollInterval, cancellation).ConfigureAwait(false);
            var activity = await run.Cluster.ReadAsync().ConfigureAwait(false);
            var fetched = activity.FetchedByTopic.Values.Sum();
            var uploads = run.Outputs.Progress().UploadsRead;
            var pending = fetched < run.Feed.Records ? $"the node fetched only {fetched} of {run.Feed.Records} records"
                : uploads < activity.UploadsByTopic.Values.Sum() && run.Outputs.Failures.Count == 0
                ? "the demo has not consumed all uploads"
                : await run.Cluster.PendingWorkAsync().ConfigureAwait(false);
            monitor.Observe(fetched + uploads, pending);
        }
    }

    private async Task<OcppReport> StopAndCheckAsync(Run run, List<string> unfinished)
    {
        var activity = await run.Cluster.ReadAsync().ConfigureAwait(false);
        var frameDifferences = await run.Feed.DifferencesAsync().ConfigureAwait(false);
        var notStopped = await run.Cluster.StopAsync().ConfigureAwait(false);
        var energy = run.Fleet.Ledger.Compare(inputs.EnergyKwh);
        var results = run.Outputs.Reliability;
        var reliability = new ReliabilityComparison(
            run.Fleet.Incidents, alertsBeforeShutdown ?? results.Alerts, results.Figures, run.Fleet.Timeline.NowMs);
        var withoutResult = pipeline.Modules.Values.Where(module => module is { Enabled: true, Handler: null })
            .Select(module => (module.Name, Chargers: run.Fleet.Chargers
                .Select(charger => charger.Site.Id).Where(id => !run.Outputs.HasResult(module.OutputTopic, id)).ToList())).ToList();
        var failedCalls = activity.Calls.Where(calls => calls.Key.Outcome is "error" or "timeout" && calls.Value > 0);
        return new OcppReport
        {
            Stations = options.Stations,
            RecordsIn = run.Feed.Records,
            Frames = run.Feed.Frames,
            Calls = activity.Calls.Values.Sum(),
            Uploads = run.Outputs.Progress().UploadsRead,
            DeadLetters = run.Outputs.DeadLetters.Count,
            Seconds = Math.Round(run.Time.Elapsed.TotalSeconds, 3),
            Models = [.. run.Fleet.Chargers.CountBy(charger => charger.Model).Select(model => new ModelCount(model.Key.ToString(), model.Value))],
            Modules = [.. withoutResult.Select(module => new ModuleResults(module.Name, options.Stations - module.Chargers.Count))],
            Energy = energy,
            Reliability = reliability,
            Checks =
            [
                Check(FormattableString.Invariant(
                    $"the energy of every hour and connector is within {EnergyLedger.ToleranceKwh} kWh of what was charged"),
                    energy.Differences.Select(difference => difference.ToString())),
                Check($"every planted outage was reported within one heartbeat interval ({ReliabilityComparison.ToleranceMs / MinuteMs} min)",
                    reliability.WrongOutages),
                Check("no false outage was reported", reliability.FalseOutages),
                Check("every connector has the planted number of attempts and of failed attempts", reliability.WrongAttempts),
                Check($"all {withoutResult.Count} modules uploaded a result for every charger",
                    withoutResult.Where(module => module.Chargers.Count > 0)
                    .Select(module => $"{module.Name} has no result for {module.Chargers.Count} chargers, such as {module.Chargers[0]}")),
                Check("no module call failed",
                    failedCalls.Select(calls => $"{calls.Key.Module} has {calls.Value} calls with the outcome {calls.Key.Outcome}")),
                Check("no record became a dead letter", run.Outputs.DeadLetters),
                Check("every frame was applied exactly once", run.Feed.Failures.Concat(frameDifferences)),
                Check("all uploads were readable", run.Outputs.Failures),
                Check("all pending work finished", unfinished),
                Check("the node shut down gracefully", notStopped),
            ],
        };
    }

    private static LedgerCheck Check(string name, IEnumerable<string> problems)
    {
        var all = problems.ToList();
        var more = all.Count > ExamplesShown ? $"; and {all.Count - ExamplesShown} more" : "";
        return new LedgerCheck(name, all.Count == 0, string.Join("; ", all.Take(ExamplesShown)) + more);
    }

    private sealed record Run(
        IDemoCluster Cluster, ChargerFleet Fleet, OcppFeed Feed, UploadCollector Outputs, DemoView View, Stopwatch Time);
}
