using Npgsql;

namespace Analytics.Actors.Workshop.Bench.Wal;

/// <summary>
/// Measures the WAL that a PostgreSQL server writes, and attributes it to the tables of the connection's schema. A table's share includes its indexes
/// and its TOAST table. The attribution needs the extension pg_walinspect, which requires PostgreSQL 15 and a superuser.
/// </summary>
internal sealed class WalMeter(NpgsqlDataSource database)
{
    private const string Position = "SELECT pg_current_wal_flush_lsn()::text";

    private readonly Dictionary<string, long> bytesByTable = new(StringComparer.Ordinal);
    private string? extensionSchema;
    private string position = "";

    /// <summary>All bytes that the server has written since the start.</summary>
    public long Bytes { get; private set; }

    /// <summary>Empty without the extension.</summary>
    public IReadOnlyDictionary<string, long> BytesByTable => bytesByTable;

    /// <summary>The part of <see cref="Bytes"/> that consists of full-page images.</summary>
    public long ImageBytes { get; private set; }

    /// <summary>The number of inserted, updated and deleted rows.</summary>
    public long Rows { get; private set; }

    /// <summary>Returns the query for the size of the full-page images between two SQL expressions of the type <c>pg_lsn</c>.</summary>
    public static string ImageBytesQuery(string extensionSchema, string from, string until) =>
        $"SELECT sum(fpi_size)::bigint FROM {extensionSchema}.pg_get_wal_stats({from}, {until})";

    /// <summary>Starts the measurement. Returns the reason why the WAL cannot be attributed to tables, or null if it can.</summary>
    public async Task<string?> StartAsync(CancellationToken cancellation)
    {
        string? refusal = null;
        try
        {
            extensionSchema = await InstallExtensionAsync(cancellation).ConfigureAwait(false);
        }
        catch (PostgresException failure)
        {
            refusal = failure.MessageText;
        }

        position = (await ScalarAsync<string>(Position, cancellation).ConfigureAwait(false))!;
        return refusal;
    }

    /// <summary>Returns the schema of pg_walinspect. A new extension goes into the benchmark's schema, and is dropped with it.</summary>
    public async Task<string> InstallExtensionAsync(CancellationToken cancellation)
    {
        await ScalarAsync<object>("CREATE EXTENSION IF NOT EXISTS pg_walinspect", cancellation).ConfigureAwait(false);
        return (await ScalarAsync<string>(
            "SELECT extnamespace::regnamespace::text FROM pg_extension WHERE extname = 'pg_walinspect'", cancellation).ConfigureAwait(false))!;
    }

    /// <summary>Adds the WAL since the last call. Call it every few seconds, because the server recycles old WAL files.</summary>
    public async Task ReadAsync(CancellationToken cancellation)
    {
        var from = position;
        position = (await ScalarAsync<string>(Position, cancellation).ConfigureAwait(false))!;
        Bytes += await ScalarAsync<long>($"SELECT ('{position}'::pg_lsn - '{from}'::pg_lsn)::bigint", cancellation).ConfigureAwait(false);
        if (extensionSchema is null || position == from) return;
        ImageBytes += await ScalarAsync<long>(ImageBytesQuery(extensionSchema, $"'{from}'", $"'{position}'"), cancellation).ConfigureAwait(false);
        await using var command = database.CreateCommand($"""
            WITH tables AS (SELECT oid, relname, reltoastrelid FROM pg_class WHERE relkind = 'r' AND relnamespace = to_regnamespace(current_schema())),
            heaps AS (SELECT relname, oid, true AS is_main FROM tables UNION ALL SELECT relname, reltoastrelid, false FROM tables),
            files AS (
                SELECT relname, pg_relation_filenode(oid) AS file, is_main FROM heaps
                UNION ALL SELECT relname, pg_relation_filenode(indexrelid), false FROM heaps JOIN pg_index ON indrelid = heaps.oid)
            SELECT relname::text, sum(record_length),
                count(*) FILTER (WHERE is_main AND resource_manager = 'Heap' AND record_type ~ 'INSERT|UPDATE|DELETE')
            FROM {extensionSchema}.pg_get_wal_records_info('{from}', '{position}')
            JOIN files ON file = substring(block_ref FROM 'rel \d+/\d+/(\d+)')::oid
            GROUP BY relname
            """);
        await using var reader = await command.ExecuteReaderAsync(cancellation).ConfigureAwait(false);
        while (await reader.ReadAsync(cancellation).ConfigureAwait(false))
        {
            bytesByTable[reader.GetString(0)] = bytesByTable.GetValueOrDefault(reader.GetString(0)) + reader.GetInt64(1);
            Rows += reader.GetInt64(2);
        }
    }

    /// <summary>Returns all bytes that the server has ever written. The method needs neither <see cref="StartAsync"/> nor the extension.</summary>
    public Task<long> ServerBytesAsync(CancellationToken cancellation) => ScalarAsync<long>("SELECT (pg_current_wal_lsn() - '0/0')::bigint", cancellation);

    /// <summary>Returns the size of the stations' rows and their patches as the server stores them, without indexes and free space.</summary>
    public Task<long> StationBytesAsync(CancellationToken cancellation) => ScalarAsync<long>(
        "SELECT coalesce(sum(32 + pg_column_size(key) + pg_column_size(state)), 0) FROM entity WHERE kind IN (1, 2, 18)", cancellation);

    /// <summary>Starts to count the states that are written to <c>entity</c>. The counts are in an unlogged table, so they add no WAL.</summary>
    public Task CountEntityWritesAsync(CancellationToken cancellation) => ScalarAsync<object>("""
        CREATE UNLOGGED TABLE entity_writes (bytes bigint);
        CREATE FUNCTION count_entity_writes() RETURNS trigger LANGUAGE plpgsql AS
            'BEGIN INSERT INTO entity_writes VALUES (octet_length(NEW.state)); RETURN NULL; END';
        CREATE TRIGGER count_writes AFTER INSERT OR UPDATE ON entity FOR EACH ROW EXECUTE FUNCTION count_entity_writes()
        """, cancellation);

    /// <summary>Returns the size of the states since <see cref="CountEntityWritesAsync"/>, before the server compresses them.</summary>
    public Task<long> EntityBytesAsync(CancellationToken cancellation) =>
        ScalarAsync<long>("SELECT coalesce(sum(bytes), 0)::bigint FROM entity_writes", cancellation);

    private async Task<T?> ScalarAsync<T>(string sql, CancellationToken cancellation)
    {
        await using var command = database.CreateCommand(sql);
        return (T?)await command.ExecuteScalarAsync(cancellation).ConfigureAwait(false);
    }
}
