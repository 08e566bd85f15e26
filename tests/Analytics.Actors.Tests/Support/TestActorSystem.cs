using Akka.Actor;
using Analytics.Actors.Node.Membership;

namespace Analytics.Actors.Tests;

/// <summary>Configures the actor systems that tests create outside a node.</summary>
internal static class TestActorSystem
{
    /// <summary>
    /// Selects the scheduler that nodes use. Akka's default scheduler starts on the thread pool at its first use, and blocks each caller until it
    /// runs. If hundreds of actors start together, they occupy the whole pool, and every test in the process stops for more than a minute.
    /// </summary>
    public static readonly string Hocon = $"""
        akka.scheduler.implementation = "{typeof(ClusterScheduler).AssemblyQualifiedName}"
        akka.logger-startup-timeout = {(int)Waiting.Timeout.TotalSeconds}s
        """;

    public static ActorSystem Create(string name, string hocon) => ActorSystem.Create(name, $"{Hocon}\n{hocon}");
}
