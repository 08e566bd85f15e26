using System.Text.Json.Nodes;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Modules;
using Analytics.Actors.Node.Offline;
using Analytics.Actors.Tests.Core.Pipeline;
using Analytics.Actors.Tests.Engine;
using Analytics.Actors.Tests.Storage;

namespace Analytics.Actors.Tests.Node.Workers;

/// <summary>Runs the shipped Python modules on the database of a release that stored their history in their results.</summary>
[Trait("Tier", "Component")]
public sealed class MemoryTakeoverTests
{
    private const string Station = "ST00001", Health = "SOH_model", Mining = "customer_mining";

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Trait("Tier", "Gate")]
    public async Task The_history_moves_into_the_state_with_the_old_or_the_new_pipeline_first(bool isNewFirst)
    {
        using var released = new ReleasedStore("85c1fdb2-stopped.db.gz", null!);
        var old = PipelineFiles.Valid((string)released.Rows("SELECT text FROM configuration ORDER BY number DESC")[0][0]);
        var current = PipelineFiles.DefaultConfiguration();
        await using var modules = LocalModules.Load(OfflineModules.Only(current, [Health, Mining]), CodeOptions.Beside(PipelineFiles.Default), TextWriter.Null);
        var node = Start(released, isNewFirst ? current : old);
        foreach (var name in (string[])[Health, Mining]) node.Module(name, call => OfflineModules.Run(modules.ByName, call.Call));

        Trigger(node, "first");
        var (peaks, table) = (Last(node, Health).Input["sohMemory"]!["peaks"]!, Last(node, Mining).Input["miningMemory"]!);
        peaks["01"]!.AsArray().Count.ShouldBeGreaterThan(40);
        node.Restart(current);
        Trigger(node, "second");

        Last(node, Health).Input.ContainsKey("sohMemory").ShouldBeFalse();
        Last(node, Mining).Input.ContainsKey("miningMemory").ShouldBeFalse();
        JsonNode.DeepEquals(State(node, Health)["peaks"], peaks).ShouldBeTrue();
        var taken = State(node, Mining)["miningMemory"]!;
        ((double)taken["from"]!).ShouldBe((double)table["from"]!);
        table["table"]!.AsObject().Select(cell => cell.Key).ShouldBeSubsetOf(taken["table"]!.AsObject().Select(cell => cell.Key));
        ((string?)taken["orders"]!["01"]).ShouldBe("first");
        foreach (var (name, field) in new[] { (Health, "guns"), (Mining, "kinds") })
        {
            var uploads = node.Uploads(name).Select(upload => upload.ToJsonString()).ToList();
            uploads.ShouldAllBe(upload => !upload.Contains("Memory"));
            uploads[^1].ShouldContain($"\"{field}\":[{{");
        }

        node.Close();
    }

    private static long Number(object value) => Convert.ToInt64(value, System.Globalization.CultureInfo.InvariantCulture);

    private static SeenCall Last(CoreNode node, string module) => node.Calls.Last(call => call.Module == module && call.Station == Station);

    private static JsonNode State(CoreNode node, string module) => JsonNode.Parse(Last(node, module).Call.Input.State.Span)!;

    private static void Trigger(CoreNode node, string serial)
    {
        node.Produce("SCHEDULE-DEVICE-ERROR", $$"""{"stationId":"{{Station}}","dcError":["{{serial}}"]}""");
        node.Produce("SCHEDULE-CAR-ORDER", $$"""
            {"stationId":"{{Station}}","gunNo":"01","transactionSerialNo":"{{serial}}","chargedEnergy":20,
             "startChargeTime":"2026-12-26 05:00:00","endChargeTime":"2026-12-26 06:00:00"}
            """);
        node.Advance(60_000);
    }

    private static CoreNode Start(ReleasedStore released, PipelineConfiguration pipeline)
    {
        var pins = released.Rows("SELECT consumer_group, shard_count FROM store")[0];
        return new CoreNode(pipeline, new CoreNodeOptions
        {
            Group = (string)pins[0],
            Shards = (int)Number(pins[1]),
            OpenStore = released.Connect,
            LogEnds = released.Rows("SELECT topic, partition, granted FROM source_grant UNION ALL SELECT topic, partition, next_offset FROM position")
                .GroupBy(row => new TopicPartition((string)row[0], (int)Number(row[1])))
                .ToDictionary(rows => rows.Key, rows => rows.Max(row => Number(row[2]))),
            StartMs = Number(released.Rows("SELECT max(at_ms) FROM cluster_event")[0][0]) + 60_000,
        });
    }
}
