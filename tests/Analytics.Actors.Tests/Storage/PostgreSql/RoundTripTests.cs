using Analytics.Actors.Core;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Storage.PostgreSql;
using Analytics.Actors.Tests.Storage.ChangeLog;

namespace Analytics.Actors.Tests.Storage.PostgreSql;

/// <summary>Counts the round trips of a commit on the wire. Every result waits for them, and each takes milliseconds between availability zones.</summary>
[Trait("Tier", "Gate")]
public sealed class RoundTripTests(PostgreSqlServer server) : IClassFixture<PostgreSqlServer>
{
    private const int Shards = 3, Commits = 60;

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_commit_takes_two_round_trips_whatever_it_writes(bool hasDeadLetters)
    {
        using var proxy = new TcpProxy(server.Port);
        var address = PostgreSqlAddress.Parse($"{server.Schema($"test_{Guid.NewGuid():n}", proxy.Port)};{PostgreSqlServer.ConnectTimeout}");
        // The low limit makes the commits compact their logs too.
        await using var store = new PostgreSqlCheckpointStore(address, PostgreSqlServer.Patient with { ChangeLog = new() { Checkpoints = 7 } });
        await store.OpenAsync("analytics", Shards, default);
        List<(Epoch Epoch, RandomCheckpoints Checkpoints)> shards = [];
        foreach (var shard in Enumerable.Range(0, Shards).Select(number => new ShardId(number)))
            shards.Add(((await store.TakeOverAsync(shard, "node", default)).Epoch, new RandomCheckpoints(shard, new Random(shard.Value))));

        for (var commit = 0; commit < Commits; commit++)
        {
            var group = shards.ConvertAll(shard => shard.Checkpoints.Next(shard.Epoch) with { Release = false });
            if (hasDeadLetters) group = group.ConvertAll(WithDeadLetter);
            var before = proxy.RoundTrips;

            (await store.CommitAsync(group, default)).ShouldAllBe(outcome => outcome == CheckpointOutcome.Committed);

            (proxy.RoundTrips - before).ShouldBe(2, $"commit {commit}");
        }
    }

    private static ShardCheckpoint WithDeadLetter(ShardCheckpoint checkpoint)
    {
        var deadLetter = DeadLetter.Of(new SourcePartition("METERS", 0, 0), checkpoint.Number, 0, "S1", new Rejection("wrong-type", "why"), "{}"u8.ToArray(), 1);
        return checkpoint with { DeadLettersAdded = [deadLetter with { Id = new DeadLetterId(checkpoint.Shard, checkpoint.Number) }] };
    }
}
