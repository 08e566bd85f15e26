using System.Text;
using System.Text.Json.Nodes;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Tests.Charging.Ocpp;
using Analytics.Actors.Tests.Engine;
using Analytics.Actors.Tests.Tidy;
using static Analytics.Actors.Tests.Storage.ReleasedStore;

namespace Analytics.Actors.Tests.Storage;

// Checks sampled grids, OCPP state and private state. The release received the records of tests/inputs/released: the first file before it was
// stopped, and the second file before it was killed. The module "count" counts the readings of station M1 in its private state.
public sealed partial class ReleasedStoreTests
{
    private const string BeforeKill = "2-before-kill.jsonl", AfterUpgrade = "3-after-upgrade.jsonl";

    // The release received all of these records in this partition.
    private const int TelemetryPartition = 1;

    private static readonly string[] Hours = ["2026-12-26 15:00:00", "2026-12-26 16:00:00", "2026-12-26 17:00:00"];

    public static TheoryData<string> WithTelemetry =>
    [
        FourthStopped, FourthKilled, FourthStoppedOnServer, FourthKilledOnServer, SixthStopped, SixthKilled, SixthStoppedOnServer, SixthKilledOnServer,
        SeventhStopped, SeventhKilled, SeventhStoppedOnServer, SeventhKilledOnServer, .. (IEnumerable<string>)WithDeployments,
    ];

    [Theory, Trait("Suite", "scenarios")]
    [MemberData(nameof(WithTelemetry))]
    public void The_released_store_contains_samples_open_transactions_a_fault_and_private_state(string name)
    {
        using var released = new ReleasedStore(name, server);
        var entities = released.Contents()["entity"];
        WindowOf("M1", "ENERGY").KindCase.ShouldBe(WindowState.KindOneofCase.Sampled);
        PrivateReadings(entities).ShouldBe(ReadingsIn(name));
        foreach (var (station, transaction) in new[] { ("CP1", "42"), ("CP2", "tx-7") })
        {
            WindowOf(station, "POWER").KindCase.ShouldBe(WindowState.KindOneofCase.Sampled);
            ChargerOf(station).Transactions.Where(one => one.HasStartMs && !one.HasStopMs).Select(one => one.Id).ShouldBe([transaction]);
        }

        ChargerOf("CP2").Faults.Select(fault => fault.Code).ShouldBe(["AirCoolingSystem.Problem"]);

        WindowState WindowOf(string station, string window) => WindowState.Parser.ParseFrom(WindowRow(entities, station, window));

        ChargerState ChargerOf(string station) => WindowOf(station, "ocpp-frames#ocpp").Charger;
    }

    [Fact, Trait("Tier", "Gate")]
    public void The_change_log_of_the_killed_node_is_newer_than_its_tables()
    {
        using var released = new ReleasedStore(FourthKilledOnServer, server);
        released.Rows("SELECT shard FROM change_log GROUP BY shard HAVING count(*) > 1").Count.ShouldBe(released.Pins.Shards);
        var contents = released.Contents();
        var compacted = released.Rows("SELECT * FROM entity");
        PrivateReadings(compacted).ShouldBe(ReadingsIn(FourthStoppedOnServer));
        PrivateReadings(contents["entity"]).ShouldBe(ReadingsIn(FourthKilledOnServer));
        contents["mark"].Select(Line).Except(released.Rows("SELECT * FROM mark").Select(Line)).ShouldNotBeEmpty();
        contents["outbox"].Select(Line).Except(released.OutboxEntries().Select(Line)).ShouldNotBeEmpty();
    }

    [Theory, Trait("Tier", "Gate")]
    [InlineData(SeventhStoppedOnServer, false)]
    [InlineData(SeventhKilledOnServer, true)]
    public void The_stores_with_schema_14_have_patches_in_their_table_and_in_their_change_log(string name, bool hasNewerPatches)
    {
        using var released = new ReleasedStore(name, server);
        released.Rows("SELECT * FROM schema_version").Max(row => Number(row[0])).ShouldBe(14);
        var stored = released.Rows("SELECT * FROM entity").Where(ReleasedPatches.IsPatch).Select(Line).ToList();
        stored.ShouldNotBeEmpty();
        released.LoggedContents()["entity"].Where(ReleasedPatches.IsPatch).Select(Line).Except(stored).Any().ShouldBe(hasNewerPatches);
    }

    [Theory]
    [MemberData(nameof(WithTelemetry))]
    [Trait("Tier", "Gate")]
    public void Grids_transactions_faults_and_private_state_continue(string name)
    {
        using var released = new ReleasedStore(name, server);
        var node = ContinueTelemetry(released, name);

        node.DeadLetters.Select(deadLetter => deadLetter.ToJsonString()).ShouldBeEmpty();
        node.Uploads("count").Select(upload => (int)upload["stations"]![0]!["readings"]!).Order().ShouldBe(Enumerable.Range(1, 6).Skip(ReadingsIn(name)));
        Series("energy", "M1", "1", "kwh").ShouldBe([25, 17, 14], 1e-9);
        Series("energy", "M1", "1", "celsius").ShouldBe([15, 30, 45], 1e-9);
        Series("power", "CP1", "1", "outputPowerPerGunAvg").ShouldBe([10, 13, 7], 1e-9);
        Series("power", "CP2", "2", "outputPowerPerGunAvg").ShouldBe([8, 9, 11], 1e-9);
        Sessions("CP1").ShouldBe(["42 on gun 1 since 2026-12-26 16:00:00: 20 kWh"]);
        Sessions("CP2").ShouldBe(["tx-7 on gun 2 since 2026-12-26 15:00:00: 28 kWh"]);
        Inputs("errors", "CP2").Select(input => input["hostError"]!.ToJsonString())
            .ShouldBe(["""["AirCoolingSystem.Problem","Display.Problem"]""", """["Display.Problem"]"""]);
        node.Close();

        IEnumerable<JsonObject> Inputs(string module, string station) =>
            node.Calls.Where(call => call.Module == module && call.Station == station).Select(call => call.Input);

        IEnumerable<double> Series(string module, string station, string gun, string series)
        {
            var cells = ModuleInputs.Cells([Inputs(module, station).Last()], series);
            return Hours.Select(hour => cells[(hour, gun)]);
        }

        IEnumerable<string> Sessions(string station) => ModuleInputs.Orders(Inputs("sessions", station))
            .Select(order => $"{order["transactionSerialNo"]} on gun {order["gunNo"]} since {order["startChargeTime"]}: {order["chargedEnergy"]} kWh");
    }

    private static int ReadingsIn(string name) => IsKilled(name) ? 5 : 3;

    /// <summary>Starts a current node, and sends it the records that the release did not receive.</summary>
    private static CoreNode ContinueTelemetry(ReleasedStore released, string name)
    {
        var node = Start(released, PipelineOf(released)).Module("count", call =>
        {
            var readings = (int)JsonNode.Parse(call.Call.Input.State.Span)!["readings"]! + 1;
            var counted = CoreNode.Result($$"""{"readings":{{readings}}}""");
            return counted with { State = counted.Json };
        });
        string[] files = IsKilled(name) ? [AfterUpgrade] : [BeforeKill, AfterUpgrade];
        foreach (var record in files.SelectMany(file => File.ReadLines(Repository.Input("released", file))).Select(line => JsonNode.Parse(line)!))
        {
            var key = Encoding.UTF8.GetBytes((string)record["key"]!);
            var value = Encoding.UTF8.GetBytes(record["value"]!.ToJsonString());
            node.Append(new TopicPartition((string)record["topic"]!, TelemetryPartition), key, value, null, (long)record["timestamp"]!);
            node.Advance(5_000);
        }

        node.Advance(2 * 3_600_000);
        return node;
    }

    private static byte[] WindowRow(List<object[]> entities, string station, string name) =>
        (byte[])entities.Single(row => Line(row[1], row[2]) == Line((int)EntityKind.Window, $"{station}\u001f{name}"))[3];

    private static int PrivateReadings(List<object[]> entities)
    {
        var state = PrivateState.Parser.ParseFrom(WindowRow(entities, "M1", "#state:count"));
        return (int)JsonNode.Parse(state.Json.Span)!["readings"]!;
    }
}
