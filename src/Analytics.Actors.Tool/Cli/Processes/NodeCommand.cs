using Analytics.Actors.Core.Modules;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Hosting;
using Analytics.Actors.Node.Http;
using Analytics.Actors.Node.LogEvents;
using Analytics.Actors.Node.Logging;
using Analytics.Actors.Node.Tuning;
using Analytics.Actors.Storage;
using Analytics.Actors.Tool.Terminal;

namespace Analytics.Actors.Tool.Cli.Processes;

/// <summary>The <c>node</c> command: runs one node until it receives a stop signal (see <see cref="StopSignals"/>).</summary>
internal static class NodeCommand
{
    private static async Task CancelAtEndAsync(TextReader input, CancellationTokenSource ended)
    {
        // Read on the thread pool, because reading the console blocks the thread.
        await Task.Run(() =>
        {
            while (input.ReadLine() is not null)
            {
            }
        }).ConfigureAwait(false);
        try
        {
            await ended.CancelAsync().ConfigureAwait(false);
        }
        catch (ObjectDisposedException)
        {
            // The node has already stopped.
        }
    }

    /// <param name="input">The node stops when this input ends. Null disables this.</param>
    /// <param name="modules">Modules to register in addition to the built-in ones.</param>
    public static async Task<int> RunAsync(
        string? config, IReadOnlyList<string> settings, TextReader? input, TextWriter output, TextWriter error, CancellationToken stop,
        params IReadOnlyList<IModule> modules)
    {
        await using var preload = new LibraryPreload();
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(stop);
        if (input is not null)
        {
            _ = CancelAtEndAsync(input, ended);
            stop = ended.Token;
        }

        if (CrashPoint.Arm(Environment.GetEnvironmentVariable(CrashPoint.Variable)) is { } wrongPoint) throw new BadArgumentsException(wrongPoint);
        var plan = NodePlan.Of(NodeConfiguration.Read(config, NodeConfiguration.ProcessEnvironment(), settings));
        var options = plan.Options;
        using var logging = LoggingSetup.Create(options.Log);
        using var telemetry = TelemetryExport.Begin(options, logging);
        var logger = logging.CreateLogger("Analytics.Actors.Node");
        logger.RuntimeSettings(Environment.ProcessorCount, CollectorMode.Current);
        logger.EffectiveConfiguration(options.Describe());
        await using var served = new ServedNode(plan, logging, modules);
        using var memory = new MemoryTrimmer(logger, served.ReleaseCaches, options.Limits.HugePages ? new HugePages() : null);
        var node = served.Host;
        await using var manager = new SystemdService(new NodeFacade(node), logger);
        try
        {
            // Some steps cannot be canceled, such as the constructor of a module.
            await Task.Run(() => served.StartAsync(stop), stop).WaitAsync(stop).ConfigureAwait(false);
            manager.Started();
        }
        catch (EndpointUnavailableException wrong)
        {
            throw new BadArgumentsException(wrong.Message);
        }
        catch (OperationCanceledException) when (stop.IsCancellationRequested)
        {
            await output.WriteLineAsync("The node was stopped during startup.").ConfigureAwait(false);
            return CommandRoot.Done;
        }
        catch (Exception failure)
        {
            await error.WriteLineAsync($"The node could not start: {HelpText.AsTyped(failure.Message)}").ConfigureAwait(false);
            return CommandRoot.Failed;
        }

        var stopped = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await using (stop.Register(() => stopped.TrySetResult())) await Task.WhenAny(stopped.Task, node.Failure, node.Ending).ConfigureAwait(false);
        var unfinished = await node.StopAsync().ConfigureAwait(false);
        foreach (var line in unfinished) await output.WriteLineAsync(SelfLauncher.NotFinished + line).ConfigureAwait(false);
        if (node.Ending is { IsCompleted: true, Result: var end })
        {
            await (end.IsFailure ? error : output).WriteLineAsync(end.Reason).ConfigureAwait(false);
            if (end.IsFailure) return CommandRoot.Failed;
        }

        if (node.FailureMessage is { } cause)
            await error.WriteLineAsync($"The node stopped after a failure. {node.RecordFailure ?? cause}").ConfigureAwait(false);
        return node.Context.Observer.Failure is null && !node.Failure.IsFaulted ? CommandRoot.Done : CommandRoot.Failed;
    }
}
