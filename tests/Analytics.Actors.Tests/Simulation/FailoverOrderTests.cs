using System.Text;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Records.Binary;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Simulation;
using Analytics.Actors.Tests.Core.Pipeline;

namespace Analytics.Actors.Tests.Simulation;

/// <summary>Two chargers reach one site through a lookup, on three nodes. The nodes of the chargers die 15 s apart, and each failover takes 13 s.</summary>
public sealed class FailoverOrderTests
{
    private const int Seconds = 50, LeadMs = 20_000, ApartMs = 15_000, FailoverMs = 13_000;

    private const string Pipeline = """
        {
          "lookups": { "sites": { "source": "chargers" } },
          "topics": { "SITE": { "source": "devices", "start": "earliest", "station": { "lookup": "sites", "by": "device" }, "fields": ["device", "second"] } },
          "modules": { "site": { "topics": ["SITE"] } }
        }
        """;

    [Fact]
    public void Live_records_do_not_wait_for_a_dead_shard_and_the_node_reports_the_late_ones()
    {
        var (lateSeconds, isReported) = Run(ageMs: 0);
        lateSeconds.ShouldBeInRange(12, 16);
        isReported.ShouldBeTrue();
    }

    [Fact]
    public void Older_records_wait_for_the_takeover() => Run(ageMs: 6_000).ShouldBe((0, false));

    // Returns by how much a record was older than one that the site had applied before it.
    private static (int LateSeconds, bool IsReported) Run(int ageMs)
    {
        var world = new World(1, keepsHistory: false);
        var scenario = Scenario.Draw(world.Random, 3) with
        {
            Shards = 3, Poisons = 0, CallsInFlight = 10_000, OutboxBytesMax = 1 << 24, MailboxMessages = 10_000, Entities = 10_000,
        };
        TopicPartition entries = new("chargers", 0), readings = new("devices", 0);
        var settings = Simulator.SettingsOf(scenario, PipelineFiles.Valid(Pipeline));
        var cluster = new Cluster(world, scenario, settings, Faults.None, PlantedBug.None) { Sources = [entries, readings], Wanted = [0, 1, 2] };
        var ids = Enumerable.Range(0, 50).Select(number => $"X{number}").DistinctBy(id => Murmur2.Partition(id, 3)).ToArray();
        List<(string Device, int Second)> applied = [];
        var isReported = false;
        cluster.Modules.Called += call => applied.Add((call.Input.GetElement("device").GetString()!, call.Input.GetElement("second").GetInt32()));
        cluster.Checkers.Raised += happened => isReported |= happened is RecordsOutOfOrder;
        cluster.Start();
        foreach (var charger in ids[1..]) Append(entries, $$"""{"id":"{{charger}}","station":"{{ids[0]}}"}""");
        world.Run(World.StartMs + LeadMs);
        foreach (var (index, charger) in ids[1..].Index())
        {
            foreach (var second in Enumerable.Range(0, Seconds))
                world.After(second * 1_000, () => Append(readings, $$"""{"device":"{{charger}}","second":{{second}}}"""));
            var owner = cluster.OwnerOf(new ShardId(Murmur2.Partition(charger, 3)))!;
            world.After(5_000 + (index * ApartMs), owner.Freeze);
            world.After(5_000 + (index * ApartMs) + FailoverMs, () => cluster.Kill(owner.Node));
        }

        world.Run(world.NowMs + (2 * Seconds * 1_000));
        foreach (var charger in ids[1..]) applied.Where(one => one.Device == charger).Select(one => one.Second).ShouldBe(Enumerable.Range(0, Seconds));
        return (applied.Select((one, index) => applied.Take(index + 1).Max(earlier => earlier.Second) - one.Second).Max(), isReported);

        void Append(TopicPartition partition, string value) => cluster.Log.Append(partition, world.NowMs - ageMs, null, Encoding.UTF8.GetBytes(value), null);
    }
}
