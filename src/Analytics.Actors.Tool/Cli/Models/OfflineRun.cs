using System.Globalization;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Outputs;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Node.Offline;
using Analytics.Actors.Tool.Terminal;

namespace Analytics.Actors.Tool.Cli.Models;

/// <summary>Feeds past records to an <see cref="OfflineRunner"/> for a command. It shows the progress, and ends with the count of dead letters.</summary>
internal static class OfflineRun
{
    // The virtual time that passes after the last record, so that retries and batch deadlines fire.
    private const long SettleMs = 60_000;

    public static void Run(RecordHistory history, IOfflineObserver observer, TextWriter error, CancellationToken cancellation)
    {
        var progress = ProgressLine.ForStderr(error);
        var counting = new CountingObserver(observer);
        OfflineRunner? runner = null;
        var records = 0L;
        var describe = () => history.Progress() is { } done
            ? string.Create(CultureInfo.InvariantCulture, $"{records:N0} records ({done:0%})")
            : string.Create(CultureInfo.InvariantCulture, $"{records:N0} records");
        try
        {
            foreach (var line in history.Lines)
            {
                cancellation.ThrowIfCancellationRequested();
                runner ??= new OfflineRunner(history.Pipeline, counting, line.TimestampMs ?? 0);
                runner.AdvanceTo(line.TimestampMs ?? 0);
                line.ApplyTo(runner);
                records++;
                progress.Report(describe);
            }

            runner?.Advance(SettleMs);
        }
        finally
        {
            progress.Clear();
        }

        foreach (var (reason, count) in counting.DeadLetters) error.WriteLine($"Dead letters: {count} {reason}");
    }

    private sealed class CountingObserver(IOfflineObserver inner) : IOfflineObserver
    {
        public SortedDictionary<string, long> DeadLetters { get; } = new(StringComparer.Ordinal);

        public CallOutcome? OnCall(OfflineRunner runner, ModuleCall call) => inner.OnCall(runner, call);

        public void OnRecord(in LogRecord record) => inner.OnRecord(record);

        public void OnEvent(OfflineRunner runner, ShardEvent happened)
        {
            if (happened is DeadLettered { Letter.Reason.Code: var reason }) DeadLetters[reason] = DeadLetters.GetValueOrDefault(reason) + 1;
            inner.OnEvent(runner, happened);
        }
    }
}
