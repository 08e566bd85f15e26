using System.Data.Common;
using System.Globalization;
using System.IO.Compression;
using System.Text;
using System.Text.Json;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.History.Journal;
using Analytics.Actors.Storage;
using Analytics.Actors.Storage.PostgreSql;
using Analytics.Actors.Storage.Sqlite;
using Analytics.Actors.Tests.Tidy;
using Npgsql;

namespace Analytics.Actors.Tests.Storage;

/// <summary>A copy of a database that a released version wrote. Tests read it with plain SQL, and open it as a current node does.</summary>
internal sealed class ReleasedStore : IDisposable
{
    private readonly DatabaseFile? file;
    private readonly string address = "";

    /// <param name="name">A file in the Released folder: .db.gz for SQLite, or .sql.gz for PostgreSQL.</param>
    public ReleasedStore(string name, PostgreSqlServer server)
    {
        var packed = Path.Combine(Repository.Root, "tests", "Analytics.Actors.Tests", "Storage", "Released", name);
        if (name.EndsWith(".db.gz", StringComparison.Ordinal))
        {
            file = new DatabaseFile();
            Directory.CreateDirectory(Path.GetDirectoryName(file.Path)!);
            File.WriteAllBytes(file.Path, Unpack(packed));
            var journal = packed.Replace(".db.gz", ".history.db.gz", StringComparison.Ordinal);
            if (File.Exists(journal)) File.WriteAllBytes(Path.ChangeExtension(file.Path, ".history.db"), Unpack(journal));
        }
        else
        {
            var database = new NpgsqlConnectionStringBuilder(server.CreateDatabase()).Database;
            address = $"postgres://postgres@127.0.0.1:{server.Port}/{database}?sslmode=disable";
            Run(Encoding.UTF8.GetString(Unpack(packed)));
        }

        // The release's nodes must appear long stopped, even if this machine's clock is behind the clock that the release ran on.
        NodesSeen(DateTimeOffset.UnixEpoch);
    }

    public (string Group, int Shards) Pins
    {
        get
        {
            var row = Rows("SELECT consumer_group, shard_count FROM store").ShouldHaveSingleItem();
            return ((string)row[0], Convert.ToInt32(row[1], CultureInfo.InvariantCulture));
        }
    }

    /// <summary>Sets the time of the last heartbeat of the release's nodes.</summary>
    public void NodesSeen(DateTimeOffset last) => Run($"UPDATE cluster_node SET seen_ms = {last.ToUnixTimeMilliseconds()}");

    /// <summary>Returns a store, which is also a <see cref="Actors.Engine.Cluster.IClusterStore"/> and an <see cref="IStoreAdministration"/>.</summary>
    public ICheckpointStore Connect() =>
        file is null ? new PostgreSqlCheckpointStore(PostgreSqlAddress.Parse(address), PostgreSqlServer.Patient) : new SqliteCheckpointStore(file.Path);

    /// <summary>The journal of the result history, at its default location.</summary>
    public JournalDatabase OpenJournal() =>
        JournalDatabase.BesideStore(file is null ? new StoreOptions { Url = address } : new StoreOptions { Path = file.Path }, Waiting.Timeout);

    /// <summary>The rows of the store by table, with one row per outbox entry, and with the change log and the patches applied.</summary>
    public Dictionary<string, List<object[]>> Contents()
    {
        var tables = LoggedContents();
        ReleasedPatches.Apply(tables["entity"]);
        return tables;
    }

    /// <summary>The same rows before the patches are applied.</summary>
    public Dictionary<string, List<object[]>> LoggedContents()
    {
        var tables = Tables().ToDictionary(table => table, table => table == "outbox" ? OutboxEntries() : Rows($"SELECT * FROM {table}"));
        if (tables.Remove("change_log", out var log)) ReleasedChangeLog.Apply(log, tables);
        return tables;
    }

    /// <summary>Reads rows directly with the database's client library.</summary>
    public List<object[]> Rows(string sql)
    {
        using var connection = Open();
        using var command = connection.CreateCommand();
        command.CommandText = sql;
        using var reader = command.ExecuteReader();
        List<object[]> rows = [];
        while (reader.Read())
        {
            var row = new object[reader.FieldCount];
            reader.GetValues(row);
            rows.Add(row);
        }

        return rows;
    }

    /// <summary>
    /// One row per outbox entry: shard, topic, partition, sequence, key, value, headers, timestamp. Since schema 12 several entries share a row.
    /// The format is decoded here, so that the test does not depend on the reader that it checks.
    /// </summary>
    public List<object[]> OutboxEntries()
    {
        List<object[]> entries = [];
        foreach (var row in Rows("SELECT * FROM outbox"))
        {
            entries.Add(row[..8]);
            if (row is not [.., var pending, byte[] packed] || row.Length == 8) continue;
            using var reader = new BinaryReader(new MemoryStream(packed));
            List<object[]> earlier = [];
            while (reader.BaseStream.Position < packed.Length)
            {
                var timestampMs = reader.Read7BitEncodedInt64();
                object key = reader.Read7BitEncodedInt() is > 0 and var length ? reader.ReadBytes(length - 1) : DBNull.Value;
                var value = reader.ReadBytes(reader.Read7BitEncodedInt());
                var headers = Enumerable.Range(0, 2 * reader.Read7BitEncodedInt()).Select(_ => reader.ReadString()).ToList();
                earlier.Add([.. row[..3], 0L, key, value, JsonSerializer.Serialize(headers), timestampMs]);
            }

            for (var back = 1; back <= Convert.ToInt32(pending, CultureInfo.InvariantCulture); back++)
            {
                earlier[^back][3] = (long)row[3] - back;
                entries.Add(earlier[^back]);
            }
        }

        return entries;
    }

    /// <summary>The tables of the store itself, without those of the result history.</summary>
    public List<string> Tables() => Rows(file is null
            ? "SELECT tablename::text FROM pg_tables WHERE schemaname = 'public' AND tablename NOT IN ('history_journal', 'history_offsets')"
            : "SELECT name FROM sqlite_schema WHERE type = 'table' AND name NOT LIKE 'sqlite_%'")
        .ConvertAll(row => (string)row[0]);

    /// <summary>Formats a row identically for both databases. One database has text and numbers where the other has bytes and booleans.</summary>
    public static string Line(params object?[] row) => string.Join(" | ", row.Select(value => value switch
    {
        null or DBNull => "none",
        string text => Encoding.Latin1.GetString(Encoding.UTF8.GetBytes(text)),
        byte[] bytes => Encoding.Latin1.GetString(bytes),
        bool truth => truth ? "1" : "0",
        IFormattable number => number.ToString(null, CultureInfo.InvariantCulture),
        _ => throw new ArgumentOutOfRangeException(nameof(row), value, "no column has this type"),
    }));

    public void Dispose() => file?.Dispose();

    private static byte[] Unpack(string path)
    {
        using var packed = new GZipStream(File.OpenRead(path), CompressionMode.Decompress);
        using var unpacked = new MemoryStream();
        packed.CopyTo(unpacked);
        return unpacked.ToArray();
    }

    public void Run(string sql)
    {
        using var connection = Open();
        using var command = connection.CreateCommand();
        command.CommandText = sql;
        command.ExecuteNonQuery();
    }

    private DbConnection Open() => file is null ? StoreConnection.ToPostgreSql(address) : StoreConnection.ToSqlite(file.Path);
}
