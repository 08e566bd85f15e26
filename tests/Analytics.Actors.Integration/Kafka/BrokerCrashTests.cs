using System.Diagnostics;
using Analytics.Actors.Core;
using Analytics.Actors.Integration.Faults;
using Analytics.Actors.Integration.Support;
using Analytics.Actors.Kafka;
using Analytics.Actors.Storage.Sqlite;
using Xunit.Abstractions;

namespace Analytics.Actors.Integration.Kafka;

/// <summary>Kills real Kafka brokers under load. Their data survives on their disks or on other replicas.</summary>
public class BrokerCrashTests(ITestOutputHelper output)
{
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(90);

    [RealKafkaFact]
    [Trait(Suite.Trait, Suite.Faults)]
    public async Task A_broker_that_is_killed_comes_back_with_its_data_and_every_record_counts_once()
    {
        await using var kafka = await KafkaServer.StartAsync();
        await JudgeAsync(kafka, async (cluster, feed) =>
        {
            await kafka.KillAsync();
            await kafka.RestartAsync();
            var back = Stopwatch.StartNew();
            await cluster.UploadedAsync(cluster.Reader.CountOf(Cluster.Guidance) + 10, Limit);
            output.WriteLine($"The uploads resumed {back.Elapsed.TotalSeconds:0.0} s after the broker's restart.");
            await feed.MoreAsync(20);
        });
    }

    [RealKafkaFact]
    [Trait(Suite.Trait, Suite.Faults)]
    public async Task Killing_each_of_three_brokers_in_turn_loses_and_duplicates_nothing()
    {
        await using var kafka = await KafkaServer.StartAsync(brokers: 3);
        using var admin = new KafkaAdmin(kafka.Bootstrap);
        await JudgeAsync(kafka, async (_, feed) =>
        {
            for (var broker = 1; broker <= 3; broker++)
            {
                await kafka.KillAsync(broker);
                await feed.MoreAsync(20);
                await kafka.RestartAsync(broker);
                await admin.InSyncAsync(Cluster.Feed, 1, 2, 3);
                await feed.MoreAsync(20);
            }
        });
    }

    [RealKafkaFact]
    [Trait(Suite.Trait, Suite.Faults)]
    public async Task Records_that_replace_a_truncated_log_end_after_an_unclean_leader_election_are_read()
    {
        await using var kafka = await KafkaServer.StartAsync(brokers: 3, settings: ["unclean.leader.election.enable=true"]);
        using var admin = new KafkaAdmin(kafka.Bootstrap);
        await using var cluster = await Cluster.StartOnAsync(kafka, ChangedLogTests.SkipsGaps, readsFeed: false);
        await admin.DeleteAsync(Cluster.Feed);
        await admin.CreateOnAsync(Cluster.Feed, 2, 3);
        var node = cluster.StartNode("node-1");
        using var records = new CountedRecords(cluster);
        var sent = (await records.SendAsync(0, 3)).ToList();
        await records.WaitUploadedAsync(sent);

        // Records that only the leader has are lost with it, and the other replica becomes the leader with its shorter log.
        await kafka.KillAsync(3);
        await admin.InSyncAsync(Cluster.Feed, 2);
        sent.AddRange(await records.SendAsync(0, 5));
        await records.WaitUploadedAsync(sent);
        await kafka.KillAsync(2);
        await kafka.RestartAsync(3);
        sent.AddRange(await records.SendAsync(0, 2));
        await records.WaitUploadedAsync(sent);

        // Repeats the failure with the brokers swapped. This time the log grows past the node's position before the node reads again.
        await kafka.RestartAsync(2);
        await admin.InSyncAsync(Cluster.Feed, 2, 3);
        await kafka.KillAsync(2);
        await admin.InSyncAsync(Cluster.Feed, 3);
        sent.AddRange(await records.SendAsync(0, 5));
        await records.WaitUploadedAsync(sent);
        var feed = new TopicPartition(Cluster.Feed, 0);
        var end = (await admin.RangeAsync(Cluster.Feed, 0)).End;
        var sink = new LastOffset();
        await using var paused = new DataConsumer(new KafkaClientOptions { BootstrapServers = kafka.Bootstrap }, "resting", sink);
        await paused.Assign(feed, 0);
        await Wait.UntilAsync(() => sink.Read == end - 1, Limit, () => $"{feed} is read to {end}, not {sink.Read}");
        await paused.Pause(feed);
        node.Process.Send(Signal.Stop);
        await kafka.KillAsync(3);
        await kafka.RestartAsync(2);
        sent.AddRange(await records.SendAsync(0, 10));
        node.Process.Send(Signal.Continue);
        await records.WaitUploadedAsync(sent);
        node.Logged("beyond the end").ShouldBeGreaterThan(1, cluster.State());

        // A paused consumer also detects the truncation, although its client has had time to learn of the new leader.
        await paused.Resume(feed);
        await Wait.UntilAsync(() => sink.Lost == end, Limit, () => $"position {end} of {feed} is told to be lost, not {sink.Lost}; {sink.Read} was read");
        sink.Read.ShouldBe(end - 1);
    }

    private sealed class LastOffset : IRecordSink
    {
        private long read = -1, lost = -1;

        public long Read => Volatile.Read(ref read);
        public long Lost => Volatile.Read(ref lost);

        public void OnRecords(RecordRun records)
        {
            Volatile.Write(ref read, records.Records[^1].Offset);
            records.Release();
        }

        public void OnOutOfRange(TopicPartition partition, long position) => Volatile.Write(ref lost, position);
    }

    private async Task JudgeAsync(KafkaServer kafka, Func<Cluster, NumberedFeed, Task> strike)
    {
        await using var cluster = await Cluster.StartOnAsync(kafka);
        Verdict verdict;
        await using (var feed = new NumberedFeed(cluster, 1))
        {
            var node = cluster.StartNode("node-1");
            await cluster.StartedAsync(node);
            await cluster.UploadedAsync(20, Limit);
            await strike(cluster, feed);
            await feed.EndAsync();
            verdict = await Verdict.OfUploadsAsync(cluster, feed.Count);
            (await node.EndAsync(Signal.Terminate)).ShouldBe(0, node.Process.State());
        }

        await using var store = new SqliteCheckpointStore(cluster.Database);
        await verdict.VerifyStoreAsync(cluster, store);
        output.WriteLine($"{verdict}");
        verdict.Wrong.ShouldBe("");
    }
}
