using System.Globalization;
using System.Net.Sockets;
using Npgsql;

namespace Analytics.Actors.Storage.PostgreSql;

/// <summary>
/// The connection pools of one node. Every connection gets the same session settings, regardless of the server's defaults. With several
/// hosts, only the primary is used. The pool keeps that host until it fails, so an unresponsive host costs only one timeout.
/// </summary>
internal sealed class PostgreSqlPool : IAsyncDisposable
{
    /// <summary>The name of nodes in <c>pg_stat_activity</c>, unless the address specifies another one.</summary>
    public const string ApplicationName = "analytics";

    // Applies if the address disables the timeout. A node that waited forever would never write again.
    private const int OpenSecondsMax = 60;

    // A statement for many rows joins their keys with a table. For a few thousand keys, the planner would hash or sort the whole table, so the cost of a
    // checkpoint would grow with the fleet. The other clients of a shared session must not get these settings.
    private const string IndexLookups = "SET enable_hashjoin = off; SET enable_mergejoin = off; SET jit = off;";

    // By default, the server keeps the sessions of a lost machine or of an ended connection for two hours. They count toward max_connections.
    private const string ServerKeepAlive = "SET tcp_keepalives_idle = 20; SET tcp_keepalives_interval = 5; SET tcp_keepalives_count = 8;";

    private readonly IReadOnlyList<NpgsqlDataSource> hosts;
    private readonly List<PoolerCheck> poolers = [];
    private readonly TimeSpan openingLimit;
    private volatile int latest;

    public PostgreSqlPool(PostgreSqlAddress address, PostgreSqlStoreOptions options)
    {
        var settings = new NpgsqlConnectionStringBuilder(address.Settings.ConnectionString)
        {
            Pooling = true,
            MinPoolSize = 0,
            // One extra connection, so that the node's row can be written even if all other connections are blocked.
            MaxPoolSize = options.Connections + 1,
            CommandTimeout = (int)Math.Ceiling(options.CommandTimeout.TotalSeconds),
            // Close a timed-out connection immediately. Asking a frozen server to cancel would mean waiting again.
            CancellationTimeout = -1,
            // The session settings below must survive reuse, and no operation leaves any other session state behind.
            NoResetOnClose = true,
            // The error detail names a duplicate key.
            IncludeErrorDetail = true,
            // A proxy can close a connection that carries only TCP's own keepalive probes.
            KeepAlive = 30,
        };
        DeadConnections.EnableKeepAlive(settings);
        if (!address.Settings.ShouldSerialize("Timeout")) settings.Timeout = 5;
        else if (settings.Timeout == 0) settings.Timeout = OpenSecondsMax;
        // The library applies its own timeout to every step except the TLS handshake.
        openingLimit = TimeSpan.FromSeconds(settings.Timeout + 1);
        // The connection initializer below checks for a standby instead.
        settings.Remove("Target Session Attributes");
        settings.ApplicationName ??= ApplicationName;
        var limit = ((long)options.LockTimeout.TotalMilliseconds).ToString(CultureInfo.InvariantCulture);
        // An asynchronous commit could be lost after it was acknowledged.
        var setup = $"""
            SET lock_timeout = {limit};
            SET idle_in_transaction_session_timeout = {limit};
            SELECT set_config('synchronous_commit', 'on', false) WHERE current_setting('synchronous_commit') IN ('off', 'local')
            """;
        var names = settings.Host!.Split(',', StringSplitOptions.TrimEntries);
        hosts = [.. names.Select(name =>
        {
            settings.Host = name;
            var builder = new NpgsqlDataSourceBuilder(settings.ConnectionString);
            var pooler = new PoolerCheck(settings.ConnectionString, address.ToString());
            poolers.Add(pooler);
            builder.UsePhysicalConnectionInitializer(
                _ => throw new NotSupportedException("Connections must be opened with OpenAsync."),
                async connection =>
                {
                    await pooler.RunAsync(connection).ConfigureAwait(false);
                    var session = new PostgreSqlSession(connection, name);
                    await session.RunAsync(pooler.SharesSessions ? setup : IndexLookups + ServerKeepAlive + setup).ConfigureAwait(false);
                    if (names.Length > 1
                        && (await session.ReadAsync("SELECT pg_is_in_recovery()", row => row.Boolean(0)).ConfigureAwait(false))[0])
                        throw new NpgsqlException($"{name} is a standby");
                });
            return builder.Build();
        })];
    }

    /// <summary>True if a host that has been used is a pooler that shares server sessions between clients.</summary>
    public bool SharesSessions => poolers.Exists(pooler => pooler.SharesSessions);

    /// <summary>Returns a pooled or new connection that is ready for use.</summary>
    /// <exception cref="NpgsqlException">No host is available. Other library and network exceptions have the same meaning.</exception>
    public async Task<NpgsqlConnection> OpenAsync(CancellationToken cancellation)
    {
        if (hosts.Count == 1) return await OpenAsync(hosts[0], cancellation).ConfigureAwait(false);
        var first = latest;
        var failures = new List<string>();
        while (failures.Count < hosts.Count)
        {
            var host = (first + failures.Count) % hosts.Count;
            try
            {
                var connection = await OpenAsync(hosts[host], cancellation).ConfigureAwait(false);
                latest = host;
                return connection;
            }
            catch (Exception failure) when (failure is NpgsqlException or IOException or SocketException or TimeoutException)
            {
                failures.Add(failure.Message);
            }
        }

        throw new NpgsqlException($"no host is available: {string.Join("; ", failures)}");
    }

    /// <summary>
    /// Discards the pooled connections after their host has become read-only or has timed out. The next connection looks for the new primary.
    /// </summary>
    public void Clear()
    {
        foreach (var host in hosts) host.Clear();
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var host in hosts) await host.DisposeAsync().ConfigureAwait(false);
    }

    private async Task<NpgsqlConnection> OpenAsync(NpgsqlDataSource host, CancellationToken cancellation)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        limit.CancelAfter(openingLimit);
        try
        {
            return await host.OpenConnectionAsync(limit.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            throw new TimeoutException($"the connection timed out after {openingLimit.TotalSeconds:0} s");
        }
    }
}
