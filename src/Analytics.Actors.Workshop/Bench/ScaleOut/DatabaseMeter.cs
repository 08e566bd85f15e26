using Analytics.Actors.Workshop.Bench.Wal;
using Npgsql;

namespace Analytics.Actors.Workshop.Bench.ScaleOut;

/// <summary>The work of a PostgreSQL server. A figure is null if the user may not read it.</summary>
/// <param name="Rows">The number of inserted, updated and deleted rows.</param>
internal sealed record DatabaseUsage(long WalBytes, long? Rows, double? ProcessorSeconds);

/// <summary>Measures the work of a PostgreSQL server that nothing else uses.</summary>
internal sealed class DatabaseMeter(string url, IBenchProgress progress) : IAsyncDisposable
{
    // The server reads its own /proc, so it may run on another machine. After the name, field 2 is the parent, and fields 12 to 15 are the ticks of a
    // process and of its ended children.
    private const string ProcessorQuery = """
        SELECT sum(ticks::bigint)::float8 / 100
        FROM (SELECT pid FROM pg_stat_activity UNION SELECT split_part(split_part(pg_read_file('/proc/self/stat'), ') ', 2), ' ', 2)::int) AS processes,
            unnest((string_to_array(split_part(pg_read_file('/proc/' || pid || '/stat', 0, 4096, true), ') ', 2), ' '))[12:15]) AS ticks
        """;

    // Reading the WAL of a long burst can take minutes.
    private readonly NpgsqlDataSource database = NpgsqlDataSource.Create(new NpgsqlConnectionStringBuilder(url) { CommandTimeout = 0 });

    public async Task<DatabaseUsage> MeasureAsync(Func<Task> work, CancellationToken cancellation)
    {
        // The WAL is read afterwards, because reading it costs the server more than the job does.
        await using var retained = await TryAsync("rows", () => RetainedWal.StartAsync(database, cancellation)).ConfigureAwait(false);
        var wal = new WalMeter(database);
        await wal.StartAsync(cancellation).ConfigureAwait(false);
        await using var processor = database.CreateCommand(ProcessorQuery);
        var secondsBefore = (double?)await TryAsync("CPU time", () => processor.ExecuteScalarAsync(cancellation)).ConfigureAwait(false);
        var bytesBefore = await wal.ServerBytesAsync(cancellation).ConfigureAwait(false);
        await work().ConfigureAwait(false);
        var seconds = secondsBefore is null ? null : (double?)await processor.ExecuteScalarAsync(cancellation).ConfigureAwait(false) - secondsBefore;
        var bytes = await wal.ServerBytesAsync(cancellation).ConfigureAwait(false) - bytesBefore;
        if (retained is not null) await wal.ReadAsync(cancellation).ConfigureAwait(false);
        return new DatabaseUsage(bytes, retained is null ? null : wal.Rows, seconds);
    }

    public ValueTask DisposeAsync() => database.DisposeAsync();

    private async Task<T?> TryAsync<T>(string figure, Func<Task<T>> read)
    {
        try
        {
            return await read().ConfigureAwait(false);
        }
        catch (PostgresException refused)
        {
            progress.Report($"Cannot measure the {figure} of PostgreSQL: {refused.MessageText}. Connect as a superuser to PostgreSQL 15 or later on Linux.");
            return default;
        }
    }
}
