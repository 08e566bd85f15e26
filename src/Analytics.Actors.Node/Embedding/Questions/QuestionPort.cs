using Akka;
using Akka.Actor;
using Analytics.Actors.Node.Membership;
using Analytics.Actors.Node.Membership.Questions;

namespace Analytics.Actors.Node.Embedding.Questions;

/// <summary>The actor that sends the questions of one incarnation of the node through a shard proxy, and receives their answers.</summary>
internal sealed class QuestionPort : ReceiveActor
{
    private IActorRef proxy = ActorRefs.Nobody;

    public QuestionPort(ClusterSystem system, Action<Answer> deliver)
    {
        ReceiveAsync<Start>(async _ =>
        {
            proxy = await system.StartProxyAsync();
            StopOnShutdown(system.Actors, proxy);
        });
        Receive<Question>(question => proxy.Tell(question, Self));
        Receive(deliver);
    }

    protected override void PreStart() => Self.Tell(new Start());

    // A proxy with buffered questions would delay the shutdown until a shard has an owner.
    private static void StopOnShutdown(ActorSystem system, IActorRef proxy)
    {
        var shutdown = CoordinatedShutdown.Get(system);
        shutdown.AddTask(CoordinatedShutdown.PhaseBeforeServiceUnbind, "stop-questions", () =>
        {
            proxy.Tell(PoisonPill.Instance, ActorRefs.NoSender);
            return Task.FromResult(Done.Instance);
        });
        if (shutdown.ShutdownReason is not null) proxy.Tell(PoisonPill.Instance, ActorRefs.NoSender);
    }

    private sealed record Start;
}
