using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Engine.Checkpoints;

namespace Analytics.Actors.Node.Hosting.Diagnostics;

/// <summary>Reads the totals of the cluster's failed calls from the store, for the health report and the event <c>CallsLost</c>.</summary>
internal sealed class FailedCallReport : IDisposable
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(5), HealthWait = TimeSpan.FromMilliseconds(500);

    // The cluster's event log has a fixed size. After a burst of events, a module gets one per interval.
    private static readonly TimeSpan EventInterval = TimeSpan.FromMinutes(5);
    private const int BurstEvents = 6;

    // The query reads every open call, so it pauses for this many times its own duration.
    private const int PauseFactor = 20;

    private readonly Lock gate = new();
    private readonly Dictionary<string, Reported> reported = new(StringComparer.Ordinal);
    private readonly IDeadLetterStore store;
    private readonly Func<PipelineConfiguration?> pipeline;
    private readonly Action<string, string> report;
    private readonly TimeProvider time;
    private readonly ITimer timer;
    private volatile List<FailedCallTotals> totals = [];
    private Task reading = Task.CompletedTask;
    private (long At, TimeSpan Pause) read;

    /// <param name="pipeline">Returns null while another node reports for the cluster.</param>
    /// <param name="report">Receives the module and the text of an event.</param>
    public FailedCallReport(IDeadLetterStore store, Func<PipelineConfiguration?> pipeline, Action<string, string> report, TimeProvider time)
    {
        this.store = store;
        this.pipeline = pipeline;
        this.report = report;
        this.time = time;
        timer = time.CreateTimer(state => _ = PollAsync(), null, PollInterval, PollInterval);
    }

    /// <summary>Returns one line per module. If the store is slow, the lines are those of the previous read.</summary>
    public async Task<IEnumerable<string>> NotesAsync()
    {
        if (pipeline() is not { } current) return [];
        await RefreshAsync(current).WaitAsync(HealthWait).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return totals.Select(module => $"Module {module.Module}: {module.Describe(current)}");
    }

    /// <summary>Ends the pause, because an operator has closed calls.</summary>
    public void Invalidate()
    {
        lock (gate) read = default;
    }

    public void Dispose() => timer.Dispose();

    private Task RefreshAsync(PipelineConfiguration current)
    {
        lock (gate) return reading.IsCompleted && time.GetElapsedTime(read.At) >= read.Pause ? reading = Task.Run(() => ReadAsync(current)) : reading;
    }

    private async Task ReadAsync(PipelineConfiguration current)
    {
        var begunAt = time.GetTimestamp();
        var groups = await store.GroupFailedCallsAsync(new(State: DeadLetterState.Open), byError: false, int.MaxValue, default).ConfigureAwait(false);
        totals = FailedCallTotals.Of(groups, current);
        // With few calls, a long duration is a stall and not the cost of the query.
        var pause = Math.Min(PauseFactor * time.GetElapsedTime(begunAt).TotalMilliseconds, groups.Sum(group => group.Calls));
        lock (gate) read = (time.GetTimestamp(), TimeSpan.FromMilliseconds(pause));
    }

    /// <summary>Writes the events that are due.</summary>
    public async Task PollAsync()
    {
        if (pipeline() is not { } current) return;
        // The health report shows a failing store.
        await RefreshAsync(current).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        lock (gate)
        {
            var latest = totals;
            foreach (var closed in reported.Keys.Except(latest.Select(module => module.Module)).ToList()) reported.Remove(closed);
            foreach (var module in latest) Review(module, current);
        }
    }

    private void Review(FailedCallTotals module, PipelineConfiguration current)
    {
        if (!reported.TryGetValue(module.Module, out var known)) reported.Add(module.Module, known = new Reported());
        if (ReferenceEquals(known.Seen, module)) return;
        var isGrowing = module.Calls > (known.Seen?.Calls ?? 0);
        known.Seen = module;
        known.IsDue |= isGrowing;
        var credit = known.At is { } at ? Math.Min(BurstEvents, known.Credit + (time.GetElapsedTime(at) / EventInterval)) : BurstEvents;
        // Interim reports leave credit for the final number.
        if (!known.IsDue || credit < (isGrowing ? BurstEvents : 1)) return;
        known.At = time.GetTimestamp();
        known.Credit = credit - 1;
        known.IsDue = isGrowing;
        report(module.Module, module.Describe(current, isFinal: !isGrowing, offersRecompute: true));
    }

    private sealed class Reported
    {
        public FailedCallTotals? Seen { get; set; }
        public bool IsDue { get; set; }
        public long? At { get; set; }
        public double Credit { get; set; }
    }
}
