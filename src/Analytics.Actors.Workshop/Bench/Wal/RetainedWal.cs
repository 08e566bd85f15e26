using Npgsql;
using static System.FormattableString;

namespace Analytics.Actors.Workshop.Bench.Wal;

/// <summary>
/// Keeps the server's WAL from its creation on, so that a benchmark can inspect the WAL after its measurement. It uses a temporary replication
/// slot, which the server also drops if the benchmark is killed.
/// </summary>
internal sealed class RetainedWal(NpgsqlConnection session, string slot, string extensionSchema) : IAsyncDisposable
{
    /// <exception cref="PostgresException">The server lacks the extension pg_walinspect or a free slot, or the user is not a superuser.</exception>
    public static async Task<RetainedWal> StartAsync(NpgsqlDataSource database, CancellationToken cancellation)
    {
        var extensionSchema = await new WalMeter(database).InstallExtensionAsync(cancellation).ConfigureAwait(false);
        var slot = $"analytics_bench_{Guid.NewGuid():n}";
        var session = await database.OpenConnectionAsync(cancellation).ConfigureAwait(false);
        try
        {
            await using var command = new NpgsqlCommand($"SELECT pg_create_physical_replication_slot('{slot}', true, true)", session);
            await command.ExecuteNonQueryAsync(cancellation).ConfigureAwait(false);
            return new RetainedWal(session, slot, extensionSchema);
        }
        catch
        {
            await session.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    /// <summary>Returns the size of the full-page images between two values of <see cref="WalMeter.ServerBytesAsync"/>.</summary>
    public async Task<long> ImageBytesAsync(long from, long until, CancellationToken cancellation)
    {
        if (from == until) return 0;
        var sql = WalMeter.ImageBytesQuery(extensionSchema, Invariant($"'0/0'::pg_lsn + {from}"), Invariant($"'0/0'::pg_lsn + {until}"));
        await using var command = new NpgsqlCommand(sql, session) { CommandTimeout = 0 };
        return (long)(await command.ExecuteScalarAsync(cancellation).ConfigureAwait(false))!;
    }

    public async ValueTask DisposeAsync()
    {
        await using (session.ConfigureAwait(false))
        {
            // An error or a lost connection has already dropped the slot.
            if (session.State != System.Data.ConnectionState.Open) return;
            await using var command = new NpgsqlCommand(
                $"SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots WHERE slot_name = '{slot}'", session);
            await command.ExecuteNonQueryAsync().ConfigureAwait(false);
        }
    }
}
