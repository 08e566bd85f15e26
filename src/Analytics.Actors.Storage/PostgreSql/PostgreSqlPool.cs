using System.Globalization;
using System.Net.Sockets;
using Npgsql;

namespace Analytics.Actors.Storage.PostgreSql;

/// <summary>
/// The connection pools of one node. Every connection gets the same session settings, regardless of the server's defaults. With several hosts, only
/// the primary is used. The pool keeps that host until it fails, so an unresponsive host costs only one timeout.
/// </summary>
internal sealed class PostgreSqlPool : IAsyncDisposable
{
    /// <summary>What nodes call themselves in <c>pg_stat_activity</c>, where the address does not say otherwise.</summary>
    public const string ApplicationName = "analytics";

    // Applies if the address disables the timeout. A node that waited forever would never write again.
    private const int OpenSecondsMax = 60;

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
            // One more than the store's own: the node's row is written whatever the others wait for.
            MaxPoolSize = options.Connections + 1,
            CommandTimeout = (int)Math.Ceiling(options.CommandTimeout.TotalSeconds),
            // A connection whose time is up is given up at once: to ask a frozen server for a cancellation is to wait again.
            CancellationTimeout = -1,
            // What a session is set to below must outlive its use, and no use leaves anything else behind.
            NoResetOnClose = true,
            // Names the key of a row that was given twice.
            IncludeErrorDetail = true,
            // Times that a route or a firewall lost show as a failure.
            KeepAlive = 30,
        };
        if (!address.Settings.ShouldSerialize("Timeout")) settings.Timeout = 5;
        else if (settings.Timeout == 0) settings.Timeout = OpenSecondsMax;
        // The library heeds its own limit in every step but the TLS handshake.
        openingLimit = TimeSpan.FromSeconds(settings.Timeout + 1);
        // Looked at below.
        settings.Remove("Target Session Attributes");
        settings.ApplicationName ??= ApplicationName;
        var limit = ((long)options.LockTimeout.TotalMilliseconds).ToString(CultureInfo.InvariantCulture);
        // A commit that the server did not wait for could be lost after it was acknowledged.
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
                    await session.RunAsync(setup).ConfigureAwait(false);
                    if (names.Length > 1 && (await session.ReadAsync("SELECT pg_is_in_recovery()", row => row.Boolean(0)).ConfigureAwait(false))[0])
                        throw new NpgsqlException($"{name} is a standby");
                });
            return builder.Build();
        })];
    }

    /// <summary>True if a host that has been used is a pooler that shares server sessions between clients.</summary>
    public bool SharesSessions => poolers.Exists(pooler => pooler.SharesSessions);

    /// <summary>A connection that is ready for use, from the pool or a new one.</summary>
    /// <exception cref="NpgsqlException">No host can be used now; others of the library's and the network's exceptions say the same.</exception>
    public async Task<NpgsqlConnection> OpenAsync(CancellationToken cancellation)
    {
        if (hosts.Count == 1) return await OpenAsync(hosts[0], cancellation).ConfigureAwait(false);
        var (first, failures) = (latest, new List<string>());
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

    /// <summary>Discards the pooled connections after their host has become read-only. The next connection looks for the new primary.</summary>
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
