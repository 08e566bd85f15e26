using System.Globalization;
using Analytics.Actors.Core.Records.Binary;
using Analytics.Actors.Integration.Support;
using Analytics.Actors.Tests;
using Xunit.Abstractions;

namespace Analytics.Actors.Integration.Performance;

/// <summary>Measures the time that a node spends in commits, for many small rows in random order and for almost empty checkpoints.</summary>
[Trait(Suite.Trait, Suite.Performance)]
public class CheckpointBenchmark(ITestOutputHelper output)
{
    private const int Stations = 20_000, StationsPerRecord = 4_000, Records = 30;

    [Theory]
    [InlineData("SQLite")]
    [InlineData("PostgreSQL")]
    public Task Commits(string database) => Comparison.RunAsync(output, async build =>
    {
        using var node = await ProgramNode.StartAsync(
            build.Program, Meters.Pipeline, isPostgreSql: database == "PostgreSQL", "checkpoint.deferMs=0", "checkpoint.idleMs=100");
        using var producer = new SourceProducer(node.Bootstrap, ProgramNode.Partitions);
        using var store = node.OpenStore();
        var stations = Enumerable.Range(0, Stations).ToArray();
        foreach (var chunk in stations.Chunk(StationsPerRecord)) await StoreAsync(chunk);
        var random = TestSeed.Random(1);

        var large = await MeasureAsync(StationsPerRecord);
        var small = await MeasureAsync(1);
        return
        [
            new Figure($"checkpoints: {database}, changed rows per second of commits", Records * StationsPerRecord / large.Seconds),
            new Figure($"checkpoints: {database}, commit of one row, ms", 1_000 * small.Seconds / small.Count),
        ];

        // One record at a time, so that no commit combines the changes of two records.
        async Task StoreAsync(int[] changed)
        {
            var record = await Meters.ChangeAsync(node, producer, changed);
            var shards = changed.Select(station => Murmur2.Partition(Meters.IdOf(station), ProgramNode.Shards)).ToHashSet();
            using var query = store.CreateCommand();
            query.CommandText = $"SELECT count(*) FROM position WHERE topic = '{record.Topic}' AND partition = {record.Partition} "
                + $"AND next_offset > {record.Offset} AND shard IN ({string.Join(", ", shards)})";
            await node.UntilAsync(async () => (long)(await query.ExecuteScalarAsync())! == shards.Count);
        }

        async Task<(double Seconds, double Count)> MeasureAsync(int changed)
        {
            var before = await CommitsAsync(node);
            for (var record = 0; record < Records; record++)
            {
                random.Shuffle(stations);
                await StoreAsync(stations[..changed]);
            }

            var after = await CommitsAsync(node);
            return (after.Seconds - before.Seconds, after.Count - before.Count);
        }
    });

    private static async Task<(double Seconds, double Count)> CommitsAsync(ProgramNode node)
    {
        var lines = (await node.MetricsAsync()).Split('\n');
        return (ValueOf("data_analysis_checkpoint_seconds_sum"), ValueOf("data_analysis_checkpoint_seconds_count"));

        double ValueOf(string metric) =>
            double.Parse(lines.Single(line => line.StartsWith(metric, StringComparison.Ordinal)).Split(' ')[^1], CultureInfo.InvariantCulture);
    }
}
