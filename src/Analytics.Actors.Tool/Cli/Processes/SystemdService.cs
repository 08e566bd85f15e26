using System.Globalization;
using System.Runtime.InteropServices;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Hosting;
using Analytics.Actors.Node.LogEvents;
using Microsoft.Extensions.Hosting.Systemd;
using Microsoft.Extensions.Logging;

namespace Analytics.Actors.Tool.Cli.Processes;

/// <summary>
/// Integrates a node with systemd. It reports readiness and status, and sends watchdog keep-alives while the shard loop makes progress. On SIGHUP, it
/// reloads the pipeline file.
/// </summary>
internal sealed class SystemdService : IAsyncDisposable
{
    // systemd expects at least two keep-alives within this timeout.
    private const string WatchdogMicroseconds = "WATCHDOG_USEC";
    private static readonly TimeSpan LongestInterval = TimeSpan.FromSeconds(5);

    private readonly NodeFacade node;
    private readonly ILogger logger;
    private readonly SystemdNotifier notifier = new();
    private readonly CancellationTokenSource stopping = new();
    private readonly PosixSignalRegistration? hangUp;
    private readonly TaskCompletionSource started = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly Task notifyLoop;

    public SystemdService(NodeFacade node, ILogger logger)
    {
        this.node = node;
        this.logger = logger;
        // A process that runs in a terminal must exit when the terminal closes, so it does not handle SIGHUP.
        if (notifier.IsEnabled || !HasTerminal()) hangUp = PosixSignalRegistration.Create(PosixSignal.SIGHUP, OnHangUp);
        notifyLoop = notifier.IsEnabled ? Task.Run(NotifyLoopAsync) : Task.CompletedTask;
    }

    /// <summary>Reports that the node has started.</summary>
    public void Started() => started.TrySetResult();

    public async ValueTask DisposeAsync()
    {
        hangUp?.Dispose();
        await stopping.CancelAsync().ConfigureAwait(false);
        await notifyLoop.ConfigureAwait(false);
        if (notifier.IsEnabled) notifier.Notify(ServiceState.Stopping);
        stopping.Dispose();
    }

    private async Task NotifyLoopAsync()
    {
        var watchdog = long.TryParse(Environment.GetEnvironmentVariable(WatchdogMicroseconds), CultureInfo.InvariantCulture, out var microseconds)
            ? TimeSpan.FromMicroseconds(microseconds)
            : LongestInterval * 3;
        var interval = watchdog / 3 < LongestInterval ? watchdog / 3 : LongestInterval;
        var isReadyReported = false;
        while (!stopping.IsCancellationRequested)
        {
            if (!isReadyReported && started.Task.IsCompleted)
            {
                notifier.Notify(ServiceState.Ready);
                isReadyReported = true;
            }

            var reason = node.FailureReason;
            if (reason is null) notifier.Notify(new ServiceState("WATCHDOG=1"));
            reason ??= await node.IsReadyAsync().ConfigureAwait(false) ? "All shards of this node are running."
                : isReadyReported ? "Some shards of this node are not running. Run \"analytics cluster status\"." : "Starting.";
            notifier.Notify(new ServiceState($"STATUS={reason.ReplaceLineEndings(" ")}"));
            await Task.WhenAny(Task.Delay(interval, stopping.Token), isReadyReported ? Task.Delay(Timeout.Infinite, stopping.Token) : started.Task)
                .ConfigureAwait(false);
        }
    }

    private void OnHangUp(PosixSignalContext context)
    {
        context.Cancel = true;
        _ = Task.Run(ReloadAsync);
    }

    private async Task ReloadAsync()
    {
        var file = node.Options.Pipeline;
        try
        {
            if (node.Admin?.Configurations is not { } configurations)
            {
                logger.PipelineNotReloadedDuringStartup();
                return;
            }

            var text = InputFiles.PipelineText(file);
            var code = await node.CheckCodeAsync(text).ConfigureAwait(false);
            if (code.Count > 0)
            {
                logger.PipelineNotReloaded(file, string.Join("; ", code.Select(problem => $"module {problem.Module}: {problem.Problem}")));
                return;
            }

            var applied = await configurations.ApplyAsync(text, null, "SIGHUP", $"reloaded from {file}", stopping.Token).ConfigureAwait(false);
            var refused = applied.Planned.Problems.Select(problem => problem.ToString())
                .Concat(applied.Planned.Plan?.Refused.Select(change => change.ToString()) ?? []).ToList();
            if (refused.Count > 0) logger.PipelineNotReloaded(file, string.Join("; ", refused));
            else if (applied.Version is { } version) logger.PipelineReloaded(file, version);
            else logger.PipelineReloadedUnchanged(file);
        }
        catch (Exception failure)
        {
            logger.PipelineNotReloadedAfterError(file, failure.Message);
        }
    }

    private static bool HasTerminal()
    {
        try
        {
            using var terminal = File.OpenHandle("/dev/tty");
            return true;
        }
        catch (Exception none) when (none is IOException or UnauthorizedAccessException)
        {
            return false;
        }
    }
}
