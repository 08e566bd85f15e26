using System.Text;
using System.Text.Json.Nodes;
using Analytics.Actors.Simulation;
using FsCheck;
using FsCheck.Fluent;

namespace Analytics.Actors.Tests.Engine.Stations.Tables;

/// <summary>Checks the invariant <c>table-follows-source</c> for each form of change events and each kind of window.</summary>
public class TableProperties
{
    private const string Columns = """ "fields": ["id", "connector_id", "kw", "note"] """;
    private const string Devices = """ "device": "connector_id", "shape": { "kind": "devices", "member": "all" } """;
    private const string Grid = """ "time": "at", "period": "10min", "window": 8, "triggers": true, "shape": { "kind": "grid", "times": "at", "keys": "connector_id" """;

    private static readonly Dictionary<string, string> Declarations = new()
    {
        ["newest row"] = Columns,
        ["newest time"] = $""" "time": "at", {Columns} """,
        ["list"] = $""" "window": 3, {Columns} """,
        ["list by time"] = $""" "window": 4, "time": "at", {Columns} """,
        ["replace"] = $""" "mode": "replace", {Columns} """,
        ["merge"] = $""" "mode": "merge", "time": "at", {Columns} """,
        ["devices"] = $""" "mode": "device", {Devices}, {Columns} """,
        ["merged devices"] = $""" "mode": "merge", "time": "at", {Devices}, {Columns} """,
        ["tariff"] = $$""" "shape": { "kind": "tariff", "member": "price", "from": "at" }, "time": "at", {{Columns}} """,
        ["transform"] = """ "transform": "value.kw > `30` && {stationId: value.station_id, id: value.id, kw: value.kw}", "time": "record", "mode": "device", """
            + """ "device": "id", "shape": { "kind": "devices", "member": "all" } """,
        ["grid"] = $$""" {{Grid}}, "series": ["kw"] } """,
        ["sessions"] = $$""" "id": "id", "openPeriod": true, {{Grid}}, "series": [{ "from": "kw", "kind": "delta" }] } """,
        ["samples"] = $$""" "openPeriod": true, {{Grid}}, "series": [{ "from": "kw", "kind": "delta" }] } """,
    };

    public static IEnumerable<object[]> Cases =>
        from declaration in Declarations.Keys
        from form in Enum.GetNames<ChangeForm>().Concat(["Avro", "Protobuf"])
        where IsExpressible(declaration, FormOf(form))
        select new object[] { declaration, form };

    [Theory]
    [MemberData(nameof(Cases))]
    public void After_any_changes_the_windows_equal_those_of_a_snapshot(string declaration, string form) =>
        Prop.ForAll(Gen.Choose(0, int.MaxValue).ToArbitrary(), seed =>
        {
            var random = new Random(seed);
            var encoder = new ChangeEncoder(FormOf(form), TableRig.FirstMs);
            var table = encoder.NewTable(random);
            var options = new CoreNodeOptions
            {
                Shards = 3, Seed = seed, CrashAtSteps = new HashSet<int> { random.Next(400), random.Next(400) },
                Adjust = settings => settings with { Entities = seed % 2 == 0 ? 1 : 1_000 },
            };
            var changed = new TableRig($""" "unwrap": "{encoder.Unwrap}", {Declarations[declaration]} """, options: options);
            for (var count = random.Next(1, 50); count > 0; count--)
            {
                var change = table.Next();
                foreach (var (key, value) in encoder.Encode(change)) changed.Write(key, value is null ? null : RegistryForms.Convert(form, value));
                // A row that returns to its station before its withdrawal has arrived keeps its place there.
                var isMove = change is ({ } before, { } after) && before.Station != after.Station;
                if (isMove || random.Next(3) == 0) changed.Node.Run();
            }

            // The reference reads the rows as plain records, so it shares no code with tables.
            var snapshot = new TableRig(Declarations[declaration]);
            foreach (var row in table.Rows) snapshot.Write(null, encoder.Plain(row).ToJsonString());
            Describe(changed, table).ShouldBe(Describe(snapshot, table), $"seed {seed}");
            changed.Node.DeadLetterReasons.Except(["late-entry"]).ShouldBeEmpty($"seed {seed}");
        }).Check(TestSeed.Config.WithMaxTest(8));

    [Theory]
    [InlineData("devices", "KeyOnly")]
    [InlineData("devices", "WholeRows")]
    [InlineData("list by time", "Tombstones")]
    [InlineData("newest row", "StationKey")]
    [InlineData("newest time", "Canal")]
    public void After_a_burst_of_changes_the_newest_result_rows_equal_those_of_a_snapshot(string declaration, string form) =>
        Prop.ForAll(Gen.Choose(0, int.MaxValue).ToArbitrary(), seed =>
        {
            var encoder = new ChangeEncoder(FormOf(form), TableRig.FirstMs);
            var table = encoder.NewTable(new Random(seed));
            var changed = Echoing($""" "unwrap": "{encoder.Unwrap}", {Declarations[declaration]} """, seed);
            for (var count = 0; count < 40; count++)
                foreach (var (key, value) in encoder.Encode(table.Next())) changed.Write(key, value);
            var snapshot = Echoing(Declarations[declaration], seed);
            foreach (var row in table.Rows) snapshot.Write(null, encoder.Plain(row).ToJsonString());
            NewestRows(changed).ShouldBe(NewestRows(snapshot), $"seed {seed}");
        }).Check(TestSeed.Config.WithMaxTest(20));

    private static TableRig Echoing(string topic, int seed)
    {
        var rig = new TableRig(topic, """ "modules": { "m": { "topics": ["T"], "uploadFormat": "rows" } } """, new CoreNodeOptions { Shards = 3, Seed = seed });
        rig.Node.Module("m", call => CoreNode.Result($$"""{"seen":{{(call.Input["all"] ?? call.Input["id"])?.ToJsonString() ?? "null"}}}"""));
        return rig;
    }

    // The content of a compacted output topic.
    private static string NewestRows(TableRig rig)
    {
        rig.Node.Run();
        rig.Node.Advance(120_000);
        var newest = rig.Node.Logs("MODULE-OUTPUT-M").GroupBy(row => Encoding.UTF8.GetString(row.Key!), (station, rows) => (station, rows.Last().Value));
        return string.Join('\n', newest.Where(row => row.Value.Length > 0).Select(row => $"{row.station} {JsonNode.Parse(row.Value)!["seen"]?.ToJsonString()}").Order());
    }

    private static ChangeForm FormOf(string name) => Enum.TryParse<ChangeForm>(name, out var form) ? form : ChangeForm.WholeRows;

    // The updates of a station's only row are its history. Samples without an id need the previous row.
    private static bool IsExpressible(string declaration, ChangeForm form) => declaration switch
    {
        "samples" => form is ChangeForm.WholeRows or ChangeForm.WithSchema or ChangeForm.Canal or ChangeForm.Maxwell,
        "list" or "list by time" or "tariff" or "grid" or "sessions" or "devices" or "merged devices" or "transform" => form != ChangeForm.StationKey,
        _ => true,
    };

    private static string Describe(TableRig rig, SourceTable table)
    {
        rig.Node.Run();
        rig.Node.Advance(5_000);
        var windows = rig.Windows().Select(window => $"{window.Key} {(window.Value.ContainsKey("at") ? Cells(window.Value) : window.Value.ToJsonString())}");
        return string.Join('\n', windows.Where(line => line.Length > 3)) + $"\n{table.Rows.Count} rows";
    }

    // A sampled grid keeps its watermark, so its empty periods may differ.
    private static string Cells(JsonObject grid) => string.Join(' ',
        (from period in grid["at"]!.AsArray().Index()
         from key in grid["connector_id"]!.AsArray().Index()
         let kw = (double?)grid["kw"]![period.Index]![key.Index]
         where kw is not (null or 0)
         select $"{period.Item}/{key.Item}={kw:0.00}").Order(StringComparer.Ordinal));
}
