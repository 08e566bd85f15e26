using System.Diagnostics;
using System.Globalization;
using Analytics.Actors.Core;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Storage.PostgreSql;
using Analytics.Actors.Storage.Sqlite;
using Analytics.Actors.Tests.Workshop.Bench;
using Xunit.Abstractions;

namespace Analytics.Actors.Tests.Storage;

/// <summary>Measures group commit throughput with 16 shards and 4,000 small rows per transaction. Most rows are entity updates in random order.</summary>
[Trait("Suite", "performance")]
[Collection(IsolatedTests.Name)]
public sealed class CheckpointThroughput(ITestOutputHelper output, PostgreSqlServer server) : IClassFixture<PostgreSqlServer>
{
    private const int Shards = 16, Stations = 1_250, EntitiesPerCommit = 230, OutputsPerCommit = 20, Commits = 100;

    [Fact]
    public async Task Sqlite_sustains_the_minimum_throughput_of_small_rows()
    {
        using var file = new DatabaseFile();
        (await Measure(new SqliteCheckpointStore(file.Path), EntitiesPerCommit, OutputsPerCommit)).ShouldBeGreaterThan(150_000);
    }

    /// <summary>Writes the same rows over a socket to a local server, which needs its own processor.</summary>
    [Fact]
    public async Task PostgreSql_sustains_the_minimum_throughput_of_small_rows() =>
        (await Measure(new PostgreSqlCheckpointStore(PostgreSqlAddress.Parse(server.NewSchema())), EntitiesPerCommit, OutputsPerCommit)).ShouldBeGreaterThan(
            25_000);

    /// <summary>Measures the fixed cost of an almost empty commit: the round trips and the server's disk flush.</summary>
    [Fact]
    public async Task PostgreSql_sustains_the_minimum_throughput_of_small_commits() =>
        (await Measure(new PostgreSqlCheckpointStore(PostgreSqlAddress.Parse(server.NewSchema())), 1, 1)).ShouldBeGreaterThan(1_000);

    private async Task<double> Measure(ICheckpointStore measured, int entities, int outputs)
    {
        await using var store = measured;
        await store.OpenAsync("analytics", Shards, default);
        var epochs = new Epoch[Shards];
        for (var i = 0; i < Shards; i++) epochs[i] = (await store.TakeOverAsync(new ShardId(i), "node", default)).Epoch;
        var random = TestSeed.Random(1);
        var keys = Enumerable.Range(0, Stations).Select(_ => random.NextInt64(long.MaxValue).ToString(CultureInfo.InvariantCulture)).ToArray();
        var elapsed = TimeSpan.Zero;
        var rows = 0L;
        for (var number = 1; number <= Commits; number++)
        {
            var group = Enumerable.Range(0, Shards).Select(i => Make(new ShardId(i), epochs[i], number, keys, random, entities, outputs)).ToArray();
            rows += group.Sum(checkpoint => checkpoint.Entities.Count + checkpoint.OutboxAdded.Count);
            var start = Stopwatch.GetTimestamp();
            var outcomes = await store.CommitAsync(group, default);
            elapsed += Stopwatch.GetElapsedTime(start);
            outcomes.ShouldAllBe(outcome => outcome == CheckpointOutcome.Committed);
        }

        var rate = rows / elapsed.TotalSeconds;
        output.WriteLine(
            $"{rows} rows in {Commits} commits, {elapsed.TotalSeconds:f2} s: {rate:f0} rows/s, {elapsed.TotalMilliseconds / Commits:f1} ms a commit");
        return rate;
    }

    private static ShardCheckpoint Make(ShardId shard, Epoch epoch, long number, string[] keys, Random random, int entities, int outputs)
    {
        TopicPartition log = new("analytics.station-events", shard.Value), destination = new("analytics.batch-results", shard.Value);
        return new ShardCheckpoint
        {
            Shard = shard, Epoch = epoch, Number = number, ShardState = new byte[40],
            Entities = [.. Enumerable.Range(0, entities).Select(_ => new EntityState(EntityKind.Station, keys[random.Next(keys.Length)], new byte[60]))],
            Positions = [new(log, number * 100, number, 1)],
            DedupOffsets = [.. Enumerable.Range(0, 8).Select(i => new DedupState(log, $"SOURCE-{i}[0]#0", new EventOffset(number, 0, 0), number, 1))],
            OutboxAdded = [.. Enumerable.Range(1, outputs)
                .Select(i => new OutboxEntry(destination, (number - 1) * outputs + i, [1], new byte[100], [new("aa-origin", "0123456789ab.0.0.1")], number))],
            OutboxRemoved = [new(destination, (number - 1) * outputs)],
        };
    }
}
