using System.Globalization;
using Analytics.Actors.Integration.Support;
using Npgsql;

namespace Analytics.Actors.Integration.Soak;

/// <summary>The use of one resource at one time.</summary>
/// <param name="Noise">The growth that is no evidence of a leak, in addition to a share of the value.</param>
internal sealed record Usage(string Name, double Value, double Noise);

/// <summary>Reads the resources that the nodes of a cluster use together, from outside their processes.</summary>
/// <param name="temporary">The folder that contains the temporary folders of the nodes.</param>
internal sealed class ResourceReader(Cluster cluster, string temporary, string database)
{
    private const double Megabyte = 1024 * 1024;

    private IEnumerable<string> Processes => cluster.Nodes.Select(node => $"/proc/{node.Process.Id}");

    public async Task<Usage[]> ReadAsync()
    {
        var workers = Processes.SelectMany(ChildrenOf).ToList();
        var store = await ReadDatabaseAsync();
        var files = new DirectoryInfo(temporary).GetFileSystemInfos("*", SearchOption.AllDirectories);
        return
        [
            new("memory MB", Processes.Sum(process => StatusOf(process, "VmRSS")) / 1024, Noise: 0),
            new("threads", Processes.Sum(process => StatusOf(process, "Threads")), Noise: 10),
            new("descriptors", Processes.Sum(process => Directory.GetFileSystemEntries($"{process}/fd").Length), Noise: 0),
            new("workers", workers.Count, Noise: 3),
            new("temp files", files.Length, Noise: 3),
            new("temp MB", files.OfType<FileInfo>().Sum(file => file.Length) / Megabyte, Noise: 0.1),
            // A station has four rows, and waits for up to one round of the test until it is forgotten.
            new("station rows", store.StationRows, Noise: 1_200),
            new("rows", store.Rows, Noise: 1_200),
            new("rows MB", store.RowBytes / Megabyte, Noise: 1),
            // PostgreSQL reuses the space of a deleted row only after autovacuum, which visits a database once per minute.
            new("database MB", store.FileBytes / Megabyte, Noise: 8),
        ];
    }

    private static IEnumerable<string> ChildrenOf(string process) => Directory.GetDirectories($"{process}/task").SelectMany(thread =>
    {
        try
        {
            return File.ReadAllText($"{thread}/children").Split(' ', StringSplitOptions.RemoveEmptyEntries);
        }
        catch (IOException)
        {
            // The thread has ended.
            return [];
        }
    });

    private static double StatusOf(string process, string field)
    {
        var line = File.ReadLines($"{process}/status").First(text => text.StartsWith($"{field}:", StringComparison.Ordinal));
        return double.Parse(line.Split((char[])[' ', '\t'], StringSplitOptions.RemoveEmptyEntries)[1], CultureInfo.InvariantCulture);
    }

    private async Task<(long StationRows, long Rows, long RowBytes, long FileBytes)> ReadDatabaseAsync()
    {
        await using var source = NpgsqlDataSource.Create(database);
        // The log of commands reaches its fixed limit of 10,000 rows only after 20 minutes.
        var tables = (string[])await ScalarAsync("SELECT array_agg(relid::regclass::text) FROM pg_stat_user_tables WHERE relname <> 'cluster_event'");
        var stationRows = (long)await ScalarAsync("SELECT count(*) FROM entity");
        var sizes = string.Join(" UNION ALL ", tables.Select(table => $"SELECT pg_column_size(one.*) AS bytes FROM {table} AS one"));
        var totals = (long[])await ScalarAsync($"SELECT ARRAY[count(*), sum(bytes), pg_database_size(current_database())] FROM ({sizes}) AS sizes");
        return (stationRows, totals[0], totals[1], totals[2]);

        async Task<object> ScalarAsync(string sql)
        {
            await using var command = source.CreateCommand(sql);
            return (await command.ExecuteScalarAsync())!;
        }
    }
}
