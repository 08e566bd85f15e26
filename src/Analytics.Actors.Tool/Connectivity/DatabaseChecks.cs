using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Cluster;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.History;
using Analytics.Actors.Node.History.Journal;
using Analytics.Actors.Node.Membership.Heartbeats;
using Analytics.Actors.Storage;
using Analytics.Actors.Storage.PostgreSql;

namespace Analytics.Actors.Tool.Connectivity;

/// <summary>Checks the databases and this machine's clock, and finds the running nodes in the store.</summary>
internal static class DatabaseChecks
{
    private const string Database = "database", History = "history", Clock = "clock";
    private const string Remedy = "Check the address, the password, pg_hba.conf and the firewall.";

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(500);

    public static async Task<List<CheckLine>> RunAsync(NodeOptions options, TimeProvider time, CancellationToken cancellation)
    {
        var lines = options.Store.Url is { } url
            ? await CheckStoreAsync(PostgreSqlAddress.Parse(url), options, time, cancellation).ConfigureAwait(false)
            : [CheckLine.Ok(Database, $"The store is the SQLite file {options.Store.Path}, so nodes on other machines cannot join.")];
        if (options.History is { Url: not null } history) lines.Insert(1, await CheckHistoryAsync(history, cancellation).ConfigureAwait(false));
        return lines;
    }

    private static async Task<List<CheckLine>> CheckStoreAsync(
        PostgreSqlAddress address, NodeOptions options, TimeProvider time, CancellationToken cancellation)
    {
        await using var store = new PostgreSqlCheckpointStore(address);
        try
        {
            var found = await store.InspectAsync(cancellation).ConfigureAwait(false);
            if (found.Pins is var (group, shards)) StoreChecks.RequireSamePins(address.ToString(), group, shards, options.Group, options.Shards);
            var content = found.Pins is null
                ? $"It has no store yet. The first node fixes the group \"{options.Group}\" and {options.Shards} shards."
                : $"Its store has the group \"{options.Group}\" and {options.Shards} shards.";
            var database = found.Warning is { } warning ? CheckLine.Warning(Database, warning) : CheckLine.Ok(Database, $"Connected to {address}. {content}");
            var clock = await CheckClockAsync(store, time, cancellation).ConfigureAwait(false);
            var running = await FindRunningAsync(store, time, cancellation).ConfigureAwait(false);
            return [database, clock, .. await NodeChecks.RunAsync(options, running, cancellation).ConfigureAwait(false)];
        }
        catch (Exception failure) when (failure is StoreUnavailableException or StoreRefusedException)
        {
            // A refusal names its own remedy.
            return [CheckLine.Failed(Database, failure is StoreRefusedException ? failure.Message : $"Cannot use {failure.Message.TrimEnd('.')}. {Remedy}")];
        }
    }

    private static async Task<CheckLine> CheckHistoryAsync(StoreOptions history, CancellationToken cancellation)
    {
        using var database = JournalDatabase.At(history);
        try
        {
            await database.QueryAsync("SELECT 1", [], _ => true, cancellation).ConfigureAwait(false);
            return CheckLine.Ok(History, $"Connected to {database}.");
        }
        catch (HistoryUnavailableException failure)
        {
            return CheckLine.Failed(History, $"{failure.Message.TrimEnd('.')}. {Remedy}");
        }
    }

    // The connection is already open, so the request is short.
    private static async Task<CheckLine> CheckClockAsync(PostgreSqlCheckpointStore store, TimeProvider time, CancellationToken cancellation)
    {
        var sent = time.GetUtcNow();
        var databaseMs = (await store.InspectAsync(cancellation).ConfigureAwait(false)).NowMs;
        var aheadSeconds = ClockSkew.AheadSeconds(sent, databaseMs, time.GetUtcNow());
        return aheadSeconds != 0
            ? CheckLine.Warning(Clock, ClockSkew.Describe("this machine", aheadSeconds))
            : CheckLine.Ok(Clock, $"The clocks of this machine and the database differ by at most {ClockSkew.ToleratedSeconds} s.");
    }

    // Watches the rows until each node has sent a heartbeat or has vanished.
    private static async Task<List<NodeRow>> FindRunningAsync(PostgreSqlCheckpointStore store, TimeProvider time, CancellationToken cancellation)
    {
        var watch = new HeartbeatWatch(time);
        HashSet<Heartbeat>? first = null;
        while (true)
        {
            var sentAt = time.GetTimestamp();
            watch.Add((await store.InspectAsync(cancellation).ConfigureAwait(false)).Nodes, sentAt);
            first ??= [.. watch.Rows.Select(row => row.Heartbeat)];
            var alive = watch.Rows.Where(row => row.IsAlive).ToList();
            if (!alive.Exists(row => first.Contains(row.Heartbeat))) return alive;
            await Task.Delay(PollInterval, time, cancellation).ConfigureAwait(false);
        }
    }
}
