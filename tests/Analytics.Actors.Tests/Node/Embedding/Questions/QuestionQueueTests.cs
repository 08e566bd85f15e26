using Akka.Actor;
using Akka.TestKit.Xunit2;
using Analytics.Actors.Core;
using Analytics.Actors.Node.Hosting;
using Analytics.Actors.Node.Http.Stations;
using Analytics.Actors.Node.Membership.Questions;
using Analytics.Actors.Storage.Sqlite;

namespace Analytics.Actors.Tests.Node.Embedding.Questions;

/// <summary>Sends questions directly to a queue on a running node.</summary>
[Trait("Tier", "Component")]
public sealed class QuestionQueueTests() : TestKit($"{TestActorSystem.Hocon}\nakka.test.single-expect-default = 180s")
{
    [Fact]
    public async Task A_node_does_not_answer_from_a_shard_that_another_node_has_taken_over()
    {
        await using var test = await ClientFixture.StartAsync();
        await test.SendAsync(("S1", 10));
        await test.SettledAsync("S1");

        // The epochs of this store are those after a takeover, of which the node does not know.
        var folder = Directory.CreateTempSubdirectory("analytics-questions-");
        await using (var store = new SqliteCheckpointStore(Path.Combine(folder.FullName, "other.db")))
        {
            await store.OpenAsync("analytics", 1, test.Timeout);
            await store.TakeOverAsync(new ShardId(0), test.Node.Options.NodeId, test.Timeout);
            var queue = new QuestionQueue(new NodeFacade(test.Node), store, TimeProvider.System);
            queue.Accept(QuestionOf(1), TestActor);
            (await ExpectMsgAsync<Answer>()).Snapshot.Station.ShouldBe("S1");

            await store.TakeOverAsync(new ShardId(0), "other", test.Timeout);
            queue.Accept(QuestionOf(2), TestActor);
            queue.Close();
            await queue.Completion.EventuallyAsync();
            TestActor.Tell("end", ActorRefs.NoSender);
            await ExpectMsgAsync("end");
        }

        folder.Delete(recursive: true);
    }

    [Fact]
    public async Task A_repeated_question_waits_once_and_a_full_queue_refuses()
    {
        await using var test = await ClientFixture.StartAsync();
        await test.SendAsync(("S1", 10));
        var queue = new QuestionQueue(new NodeFacade(test.Node), test.Node.Context.Dependencies.Store, TimeProvider.System);
        using var released = new ManualResetEventSlim();
        _ = test.Node.Running!.Shards.AskShard(new ShardId(0), _ => released.Wait(Waiting.Timeout));
        for (var repeat = 0; repeat < 2; repeat++)
            for (var number = 0; number < QuestionQueue.WaitingMax; number++) queue.Accept(QuestionOf(number), TestActor);
        queue.Accept(QuestionOf(-1), TestActor);

        var refused = await ExpectMsgAsync<Answer>();
        (refused.Number, refused.Refusal.Overloaded).ShouldBe((-1, true));
        released.Set();
        for (var number = 0; number < QuestionQueue.WaitingMax; number++) (await ExpectMsgAsync<Answer>()).Number.ShouldBe(number);
        queue.Close();
    }

    [Fact]
    public async Task A_canceled_question_gets_no_answer()
    {
        await using var test = await ClientFixture.StartAsync();
        var queue = new QuestionQueue(new NodeFacade(test.Node), test.Node.Context.Dependencies.Store, TimeProvider.System);
        using var released = new ManualResetEventSlim();
        _ = test.Node.Running!.Shards.AskShard(new ShardId(0), _ => released.Wait(Waiting.Timeout));
        // The first round takes at most this many questions, and then waits for the shard.
        for (var number = 0; number < 32; number++) queue.Accept(QuestionOf(number), ActorRefs.Nobody);
        foreach (var number in new[] { 100, 101 }) queue.Accept(QuestionOf(number), TestActor);
        queue.Accept(new Question { Number = 100, Canceled = true }, TestActor);
        queue.Accept(new Question { Number = 99, Canceled = true }, TestActor);
        released.Set();
        queue.Close();

        await queue.Completion.EventuallyAsync();
        TestActor.Tell("end", ActorRefs.NoSender);
        (await ExpectMsgAsync<Answer>()).Number.ShouldBe(101);
        await ExpectMsgAsync("end");
    }

    private static Question QuestionOf(long number) => new() { Number = number, Station = "S1" };
}
