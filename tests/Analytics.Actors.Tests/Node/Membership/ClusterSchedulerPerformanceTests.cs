using Akka.Actor;
using Akka.Cluster;
using Akka.Configuration;
using Analytics.Actors.Node.Membership;
using Analytics.Actors.Tests.Workshop.Bench;
using Xunit.Abstractions;

namespace Analytics.Actors.Tests.Node.Membership;

/// <summary>Measures the saving that justifies <see cref="ClusterScheduler"/>: the CPU time of an idle single-member Akka cluster.</summary>
[Trait("Suite", "performance")]
[Collection(IsolatedTests.Name)]
public sealed class ClusterSchedulerPerformanceTests(ITestOutputHelper output)
{
    private static readonly TimeSpan WarmUp = TimeSpan.FromSeconds(30), Measured = TimeSpan.FromSeconds(20);

    [Fact]
    public async Task An_idle_member_uses_less_cpu_than_with_the_default_scheduler()
    {
        // Background JIT compilation adds to the first measurement, so this order does not favor ClusterScheduler.
        var withClusterTimer = await MeasureAsync(typeof(ClusterScheduler));
        var withDefault = await MeasureAsync(typeof(HashedWheelTimerScheduler));
        output.WriteLine($"CPU ms per second: {withDefault:0.0} with HashedWheelTimerScheduler, {withClusterTimer:0.0} with ClusterScheduler");
        withClusterTimer.ShouldBeLessThan(withDefault);
    }

    private static async Task<double> MeasureAsync(Type scheduler)
    {
        var config = ConfigurationFactory.ParseString($"""
            akka.actor.provider = cluster
            akka.scheduler.implementation = "{scheduler.AssemblyQualifiedName}"
            """).WithFallback(NodeTransport.Hocon).WithFallback(AkkaSettings.Hocon);
        using var certificate = NodeCertificate.Create("idle");
        var transport = new TransportSetup("127.0.0.1", "127.0.0.1", 0, certificate, 1 << 20, (_, _) => Task.FromResult(false));
        using var system = ActorSystem.Create("idle", BootstrapSetup.Create().WithConfig(config).And(transport).And(new TimeSetup(TimeProvider.System)));
        var cluster = Cluster.Get(system);
        await cluster.JoinAsync(cluster.SelfAddress);
        if (system.Scheduler is ClusterScheduler timer) timer.IsAlone = true;

        await IdleAsync(system, WarmUp);
        var before = Environment.CpuUsage.TotalTime;
        await IdleAsync(system, Measured);
        return (Environment.CpuUsage.TotalTime - before).TotalMilliseconds / Measured.TotalSeconds;
    }

    private static Task IdleAsync(ActorSystem system, TimeSpan duration)
    {
        var over = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        system.Scheduler.Advanced.ScheduleOnce(duration, over.SetResult);
        return over.Task;
    }
}
