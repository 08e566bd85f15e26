using System.Diagnostics;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Tool.Demo.Verification;

namespace Analytics.Actors.Tool.Demo;

/// <summary>Takes a snapshot of the running demo every half second, and shows it in the live table until the view is disposed.</summary>
internal sealed class DemoView(IDemoCluster cluster, Func<LedgerProgress> readProgress, PipelineConfiguration pipeline, TimeSpan duration) : IAsyncDisposable
{
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(500);

    private readonly Stopwatch elapsed = Stopwatch.StartNew();
    private readonly Dictionary<string, long> records = new(StringComparer.Ordinal);
    private readonly Dictionary<string, long> calls = new(StringComparer.Ordinal);
    private readonly LiveTable table = new();
    private readonly CancellationTokenSource stopping = new();
    private Task showing = Task.CompletedTask;
    private TimeSpan? total;

    /// <summary>The current phase: starting, running or draining.</summary>
    public string Phase { get; set; } = "starting";

    /// <summary>Starts the phase that the duration refers to.</summary>
    public void StartRunning()
    {
        total = elapsed.Elapsed + duration;
        Phase = "running";
    }

    public void Show() => showing = Task.WhenAll(table.RunAsync(stopping.Token), PollAsync(stopping.Token));

    /// <summary>Ends the live table, so that a report or an error can follow it. A suspended terminal delays this by at most two seconds.</summary>
    public async ValueTask DisposeAsync()
    {
        if (stopping.IsCancellationRequested) return;
        table.Complete();
        await stopping.CancelAsync().ConfigureAwait(false);
        await Task.WhenAny(showing, Task.Delay(TimeSpan.FromSeconds(2), CancellationToken.None)).ConfigureAwait(false);
        stopping.Dispose();
    }

    private async Task PollAsync(CancellationToken cancellation)
    {
        using var timer = new PeriodicTimer(Interval);
        try
        {
            while (await timer.WaitForNextTickAsync(cancellation).ConfigureAwait(false)) table.Show(await TakeAsync().ConfigureAwait(false));
        }
        catch (OperationCanceledException)
        {
            // The demo is over.
        }
    }

    private async Task<DemoSnapshot> TakeAsync()
    {
        var counters = await cluster.ReadAsync().ConfigureAwait(false);
        var progress = readProgress();
        return new DemoSnapshot
        {
            Elapsed = elapsed.Elapsed,
            Duration = total ?? duration,
            Phase = Phase,
            Nodes = cluster.Nodes,
            Ended = cluster.Ended,
            Stations = counters.Stations,
            Uploads = progress.UploadsRead,
            DeadLetters = progress.DeadLettersRead,
            Faults = progress.UploadFaults,
            Latency = progress.Latency,
            BetweenBursts = progress.BetweenBursts,
            DuringBursts = progress.DuringBursts,
            Topics = pipeline.KafkaTopics.Where(topic => counters.FetchedByTopic.ContainsKey(topic.Name) || topic.OutputOf is null)
                .Select(topic => Topic(topic.Name, counters, counters.LagByTopic.GetValueOrDefault(topic.Name))).ToList(),
            Modules = pipeline.Modules.Values.Where(module => module.Enabled)
                .Select(module => Module(module, counters, counters.OpenBatchesByModule.GetValueOrDefault(module.Name))).ToList(),
        };
    }

    private TopicActivity Topic(string topic, DemoActivity counters, long lag)
    {
        var count = counters.FetchedByTopic.GetValueOrDefault(topic);
        return new TopicActivity(topic, count, Rate(records, topic, count), lag);
    }

    private ModuleActivity Module(ModuleConfiguration module, DemoActivity counters, long open)
    {
        long Of(string outcome) => counters.Calls.GetValueOrDefault((module.Name, outcome));
        var results = Of("result");
        var errors = Of("error") + Of("timeout");
        var all = results + errors + Of("nothing");
        return new ModuleActivity(module.Name, all, Rate(calls, module.Name, all), results, errors, open,
            counters.UploadsByTopic.GetValueOrDefault(module.OutputTopic));
    }

    private static double Rate(Dictionary<string, long> before, string name, long now)
    {
        var rate = (now - before.GetValueOrDefault(name)) / Interval.TotalSeconds;
        before[name] = now;
        return rate;
    }
}
