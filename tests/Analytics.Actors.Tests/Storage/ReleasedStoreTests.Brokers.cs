using Analytics.Actors.Core;
using Analytics.Actors.Engine.Positions;
using Analytics.Actors.Storage;

namespace Analytics.Actors.Tests.Storage;

// Checks the rows of schema 20. The release read three records of METERS on the first brokers: 5 kW of S1 at 07:00, and 10 and 20 kW of S3 at 07:00 and
// 08:00. The second brokers had only the last two, at the offsets 0 and 1. After the switch, the release read 30 kW of S3 at 09:00 from offset 2.
public sealed partial class ReleasedStoreTests
{
    private const string TenthSwitched = "5177b834-switched.db.gz", TenthSwitchedOnServer = "5177b834-switched.sql.gz";

    [Theory, Trait("Tier", "Gate")]
    [InlineData(TenthSwitched, "CcgFlL3m3iYYUBQxpcLrxQ", "858f5a5f50f1")]
    [InlineData(TenthSwitchedOnServer, "TJ1EJxseYydMV7Qn9P6eBw", "9099d709d012")]
    public async Task A_switched_store_keeps_its_brokers_and_its_shifted_positions(string name, string cluster, string earlierId)
    {
        const long Shift = 1_000_000_000_000;
        using var released = new ReleasedStore(name, server);
        released.Rows("SELECT * FROM schema_version").Max(row => Number(row[0])).ShouldBe(20);
        var (group, shards) = released.Pins;
        await using var store = (CheckpointStore)released.Connect();
        var identity = await store.OpenAsync(group, shards, default);

        var described = await ((IStoreAdministration)store).DescribeAsync(default);
        described.SchemaVersion.ShouldBe(Migrations.Latest);
        described.KafkaCluster.ShouldBe(cluster);
        described.EarlierIds.ShouldHaveSingleItem().ShouldBe(earlierId);

        var numbering = StoreNumbering.FromRules(identity.NumberingRules).Of(new SourcePartition("METERS", Incarnation: 0, Partition: 0));
        numbering.Shift.ShouldBe(Shift);
        numbering.ShiftedFrom.ShouldBe(2);
        var positions = (await store.ReadPositionsAsync(default)).Select(stored => stored.Position).Where(position => position.Partition.Topic == "METERS");
        positions.Select(position => position.Next).ShouldBe([Shift + 3, Shift + 3]);
        numbering.BrokerPosition(Shift + 3).ShouldBe(3);
    }
}
