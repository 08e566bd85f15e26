using System.Runtime.Versioning;
using Analytics.Actors.Integration.Manual;
using Analytics.Actors.Integration.Support;

namespace Analytics.Actors.Integration.Sites;

/// <summary>Runs the commands of the page "Disaster recovery" as printed. The test plays the parts of systemd, the producers and the mirror.</summary>
[Collection(TwoKafkasTests.Name)]
[Trait(Suite.Trait, Suite.Manual)]
[SupportedOSPlatform("linux")]
public sealed class DisasterRecoveryPageTests(TwoKafkas kafka)
{
    private const string Page = "docs/disaster-recovery.md";

    [RealKafkaFact]
    public async Task The_drill_the_failover_and_the_way_back_keep_every_count()
    {
        using var job = new CountingJob { Group = "analytics", Topic = "METERS", Store = await SharedPostgreSql.CreateDatabaseAsync() };
        await job.CreateTopicsAsync(kafka.A, kafka.B);
        var siteA = job.Configure(kafka.A.Bootstrap, name: "site-a.json");
        var siteB = job.Configure(kafka.B.Bootstrap, await SharedPostgreSql.CreateDatabaseAsync(), "site-b.json");
        job.Configure(kafka.B.Bootstrap, await SharedPostgreSql.CreateDatabaseAsync(), "drill.json");
        using var machine = new ReaderMachine(Page, ("KAFKA_BOOTSTRAP_SERVERS", ""));
        await machine.FollowAsync([new CommandStep(0, $"cd '{job.Folder}'\n", RunMode.Once)]);
        var sections = ManualPage.Read(Page).Split("\n## ").Select(ManualPage.Parse).Where(steps => steps.OfType<CommandStep>().Any()).ToList();
        sections.Count.ShouldBe(4, "the backup, the drill, the failover and the way back");

        var node = await job.Start("a", siteA).ReadyAsync();
        job.Send(kafka.A, 1, 6);
        await job.ExpectAsync(1, 6, kafka.A);
        await machine.FollowAsync(sections[0]);
        job.Send(kafka.A, 7, 10);
        job.Send(kafka.B, 4, 10);
        await job.ExpectAsync(1, 10, kafka.A);
        await machine.FollowAsync(sections[1]);
        (await job.UploadsAsync(kafka.B)).ShouldBeEmpty();

        await node.EndAsync(Signal.Kill);
        await machine.FollowAsync(sections[2]);
        node = job.Start("b", siteB);
        job.Send(kafka.B, 11, 12);
        await job.ExpectAsync(7, 12, kafka.B);

        using var admin = new KafkaAdmin(kafka.A.Bootstrap);
        await admin.DeleteAsync(job.Topic);
        await job.CreateTopicsAsync(kafka.A);
        job.Send(kafka.A, 4, 12);
        await node.EndAsync();
        await machine.FollowAsync(sections[3]);
        job.Start("a", siteA);
        job.Send(kafka.A, 13, 14);
        await job.ExpectAsync(1, 14, kafka.A, kafka.B);
    }
}
