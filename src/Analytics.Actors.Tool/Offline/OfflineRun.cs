using System.Globalization;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Node.Offline;
using Analytics.Actors.Tool.Terminal;

namespace Analytics.Actors.Tool.Offline;

/// <summary>
/// Feeds past records to an <see cref="OfflineRunner"/> for a command. It shows the progress, and ends with an
/// <see cref="OfflineSummary"/>.
/// </summary>
internal static class OfflineRun
{
    /// <param name="summaryOutput">Receives the summary instead of <paramref name="error"/>, for a command that prints it after a long
    /// report.</param>
    /// <exception cref="TimeoutException">Several consecutive calls of a module timed out.</exception>
    public static OfflineSummary Run(
        PastRecords past, IOfflineObserver observer, TextWriter error, CancellationToken cancellation, TextWriter? summaryOutput = null)
    {
        var progress = ProgressLine.ForStderr(error);
        var summary = new OfflineSummary(past.Pipeline, past.File) { IsFromFiles = past.IsFromFiles };
        var watched = summary.Watch(new GuardedObserver(observer, cancellation));
        OfflineRunner? runner = null;
        var records = 0L;
        var describe = () => past.Progress() is { } done
            ? string.Create(CultureInfo.InvariantCulture, $"{records:N0} records ({done:0%})")
            : string.Create(CultureInfo.InvariantCulture, $"{records:N0} records");
        try
        {
            foreach (var line in past.Lines)
            {
                cancellation.ThrowIfCancellationRequested();
                var timeMs = line.VirtualTimeMs;
                runner ??= Start(past, watched, Math.Max(0, timeMs));
                runner.AdvanceTo(timeMs);
                summary.Line = line.Line;
                line.ApplyTo(runner);
                if (line.IsRecord) records++;
                progress.Report(describe);
            }

            runner?.Advance(OfflineRunner.SettleMs);
        }
        finally
        {
            runner?.Groups.Dispose();
            progress.Clear();
        }

        summaryOutput ??= error;
        summary.WriteUncalled(summaryOutput);
        summary.WriteTo(summaryOutput);
        if (summary.DeadLetters == 0) summaryOutput.WriteLine("Dead letters: 0");
        return summary;
    }

    private static OfflineRunner Start(PastRecords past, IOfflineObserver observer, long startMs)
    {
        var realTimeMs = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();
        var runner = new OfflineRunner(past.Pipeline, observer, startMs, skipsIdleWork: true, divertsViewItems: past.DivertsViewItems, realTimeMs: realTimeMs)
        {
            RunsWaves = true,
        };
        runner.Groups.ThreadCountOf = module => past.Code.WorkersOf(module.Pool).Calls;
        foreach (var line in past.LookupRecords) line.ReadAheadIn(runner);
        return runner;
    }

    /// <summary>
    /// Ends the run when the user interrupts it, and when a module hangs, because every further call would take the whole timeout.
    /// </summary>
    private sealed class GuardedObserver(IOfflineObserver inner, CancellationToken cancellation) : IOfflineObserver
    {
        private const int ConsecutiveTimeoutsMax = 3;

        private readonly Dictionary<string, int> timeouts = new(StringComparer.Ordinal);

        public CallOutcome? OnCall(OfflineRunner runner, ModuleCall call)
        {
            cancellation.ThrowIfCancellationRequested();
            var outcome = inner.OnCall(runner, call);
            var name = call.Module.Name;
            if (outcome is not { Kind: CallOutcomeKind.Timeout }) timeouts.Remove(name);
            else if ((timeouts[name] = timeouts.GetValueOrDefault(name) + 1) == ConsecutiveTimeoutsMax)
            {
                throw new TimeoutException(
                    $"{ConsecutiveTimeoutsMax} consecutive calls of module {name} {outcome.Value.Reason}, the last for "
                    + $"{(call.Module.HandlerOf is null ? "station" : "batch")} {call.Input.Station}. "
                    + "Fix the module, or raise its \"callTimeout\" in the pipeline.");
            }

            return outcome;
        }

        public void OnRecord(in LogRecord record) => inner.OnRecord(record);

        public void OnEvent(OfflineRunner runner, ShardEvent happened) => inner.OnEvent(runner, happened);
    }
}
