using Akka.Actor;
using Akka.TestKit.Xunit2;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Node.Membership;
using Analytics.Actors.Node.Membership.Questions;

namespace Analytics.Actors.Tests.Node.Membership;

/// <summary>Tests the lifecycle of the sharding entity that represents the right to run a shard.</summary>
[Trait("Tier", "Component")]
public class ShardEntityTests() : TestKit("akka.test.single-expect-default = 60s")
{
    private static readonly ShardId Shard = new(3);

    [Fact]
    public void The_entity_takes_over_its_shard_at_start_and_stops_only_after_the_release()
    {
        var owner = new Owner(TestActor);
        var entity = Watch(Sys.ActorOf(Props.Create(() => new ShardEntity(Shard, owner, Answer))));
        ExpectMsg("assigned 3");

        entity.Tell(ShardEntity.HandOff.Instance);
        ExpectMsg("releasing 3");
        // The entity keeps handling messages during the release.
        entity.Tell(new Identify(1));
        ExpectMsg<ActorIdentity>().Subject.ShouldBe(entity);

        owner.Released.SetResult();
        ExpectTerminated(entity);
        Sys.ActorOf(Props.Create(() => new ShardEntity(new ShardId(4), owner, Answer)));
        ExpectMsg<string>().ShouldBe("assigned 4", "a shard that was released is not lost as well");
    }

    [Fact]
    public void A_failed_release_does_not_block_the_handoff()
    {
        var owner = new Owner(TestActor);
        var entity = Watch(Sys.ActorOf(Props.Create(() => new ShardEntity(Shard, owner, Answer))));
        ExpectMsg("assigned 3");
        entity.Tell(ShardEntity.HandOff.Instance);
        ExpectMsg("releasing 3");
        owner.Released.SetException(new TimeoutException());
        ExpectMsg("lost 3");
        ExpectTerminated(entity);
    }

    [Fact]
    public void An_entity_that_stops_without_a_handoff_reports_its_shard_as_lost()
    {
        var entity = Sys.ActorOf(Props.Create(() => new ShardEntity(Shard, new Owner(TestActor), Answer)));
        ExpectMsg("assigned 3");
        Sys.Stop(entity);
        ExpectMsg("lost 3");
    }

    [Fact]
    public void A_question_reaches_the_handler_with_its_asker()
    {
        var entity = Sys.ActorOf(Props.Create(() => new ShardEntity(Shard, new Owner(ActorRefs.Nobody), Answer)));
        var asker = CreateTestProbe();
        entity.Tell(new Question { Number = 7 }, asker);
        asker.ExpectMsg<Answer>().Number.ShouldBe(7);
    }

    private static QuestionHandler Answer => (question, asker) => asker.Tell(new Answer { Number = question.Number }, ActorRefs.NoSender);

    private sealed class Owner(IActorRef test) : IShardOwner
    {
        public TaskCompletionSource Released { get; } = new();

        public void Assigned(ShardId shard) => test.Tell($"assigned {shard}");

        public Task ReleaseAsync(ShardId shard)
        {
            test.Tell($"releasing {shard}");
            return Released.Task;
        }

        public void Deliver(ShardMessage message) => test.Tell(message);

        public void Lost(ShardId shard) => test.Tell($"lost {shard}");
    }
}
