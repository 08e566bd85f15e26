namespace Analytics.Actors.Node.Hosting;

/// <summary>Stops the components of a node in the opposite order of their startup. Each step must end within its share of the deadline.</summary>
internal static class NodeShutdown
{
    /// <param name="running">Null if startup has not finished.</param>
    /// <returns>The work that was not finished, with the reasons.</returns>
    public static async Task<IReadOnlyList<string>> RunAsync(NodeContext context, NodeConnections connections, RunningNode? running, StopDeadline deadline)
    {
        List<string> unfinished = [];
        // First, so that leaving the cluster does not wait for the journal. The next feeder reads again what this node has not stored.
        var historyStopped = running?.History.StopAsync();
        if (running is not null)
        {
            running.Admin.FailedCalls.Dispose();
            running.Admin.FailedCallReport.Dispose();
            // The store rejects all work of a node that was declared down.
            if (connections.Registrar.IsDown) running.Executors.LoseAll(context.Options.Shards);
            await deadline.WithinAsync(0.1, running.Watchdog.DisposeAsync().AsTask(), running.ConfigurationWatcher.DisposeAsync().AsTask())
                .ConfigureAwait(false);
        }

        // Leaving the cluster hands the shards over gracefully.
        if (!await deadline.WithinAsync(0.7, running?.Sources?.Opener.DisposeAsync().AsTask(), connections.Membership.LeaveAsync()).ConfigureAwait(false))
            unfinished.Add("the node did not leave the cluster before the deadline, so the other nodes must detect that it is gone");
        if (running is not null)
        {
            unfinished.AddRange(await running.Executors.ReleaseAllAsync(deadline.Until(0.8)).ConfigureAwait(false));
            if (!running.Outputs.Flush(deadline.Until(0.9)) && running.Outputs.InFlightCount is > 0 and var unsent)
                unfinished.Add($"{unsent} records were not acknowledged and will be sent again");
            running.Executors.Dispose();
        }

        if (await deadline.WithinAsync(0.95, running?.Sources?.Hub.DisposeAsync().AsTask(), connections.Brokers.DisposeAsync().AsTask())
            .ConfigureAwait(false))
        {
            running?.Calls?.Dispose();
            await context.Modules.DisposeAsync().ConfigureAwait(false);
            // Without brokers, the client waits for its open requests for up to a minute.
            await deadline.WithinAsync(0.95, Task.Run(connections.Lookup.Dispose)).ConfigureAwait(false);
        }

        await connections.DeregisterAsync(unfinished).ConfigureAwait(false);
        await deadline.WithinAsync(0, historyStopped).ConfigureAwait(false);
        return unfinished;
    }
}
