using System.Text.Json.Nodes;
using Analytics.Actors.Core.Records.Binary;
using Analytics.Actors.Node.Hosting.Loop;
using Analytics.Actors.Tests.Node.Http;

namespace Analytics.Actors.Tests.Tool.Recompute;

/// <summary>Checks on generated records that unchanged code recomputes what a live node has uploaded, under the same batch ids.</summary>
[Trait("Suite", "tools")]
public sealed class RecomputeProperties
{
    private const string Pipeline = """
        {
          "timeZone": "+00:00",
          "topics": {
            "PARAM": { "mode": "merge" },
            "GRID": { "envelope": "list", "time": "at", "mode": "merge", "window": 6, "period": "1h", "fill": "zero",
              "shape": { "kind": "grid", "times": "at", "rowSeries": ["load"] } },
            "KEYED": { "keyed": true, "fields": ["kw"] },
            "SAMPLES": { "time": "at", "period": "1h", "window": 3,
              "shape": { "kind": "grid", "times": "hour", "rowSeries": [{ "from": "wh", "kind": "counter" }] } },
            "EVENTS": { "time": "at", "window": 20, "fields": ["kw"] }
          },
          "modules": {
            "grid": { "topics": ["PARAM", "GRID"], "code": "python:sample:echo", "requires": "any" },
            "chained": { "topics": ["KEYED"], "dependsOn": ["grid"], "code": "python:sample:echo", "requires": "any" },
            "single": { "topics": ["KEYED"], "code": "python:sample:scale", "batch": { "kind": "none" } },
            "stateful": { "topics": ["KEYED"], "code": "python:sample:total", "uploadFormat": "legacy" },
            "own": { "topics": ["KEYED"], "dependsOn": [{ "module": "own", "wait": false }], "requires": ["KEYED"], "code": "python:sample:count" },
            "period": { "topics": ["SAMPLES"], "code": "python:sample:echo" },
            "span": { "topics": ["EVENTS"], "code": "python:sample:echo", "trigger": { "window": "1h" } }
          }
        }
        """;

    private static readonly string[] Stations = ["S1", "7", "站:3"];

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public async Task Unchanged_code_recomputes_the_live_uploads_from_any_start(int stream)
    {
        var random = TestSeed.Random(stream);
        await using var cluster = new RecomputeCluster(Pipeline);
        await cluster.StartNodeAsync();
        var applied = new Dictionary<string, long>();
        var firstHour = new DateTimeOffset(DateTime.UtcNow.Date.AddDays(-3), TimeSpan.Zero).AddMinutes(10);
        List<long> times = [];
        for (var step = 0; step < 60; step++)
        {
            var (station, number, at) = (Stations[random.Next(Stations.Length)], random.Next(-10, 100), $"{firstHour.AddHours(step / 4):yyyy-MM-ddTHH:mm:ssZ}");
            var some = Stations.Where(other => other == station || random.Next(2) == 0).ToList();
            var (topic, value, events) = (step % 5) switch
            {
                0 => ("PARAM", $$"""{"stationId":"{{station}}","p{{random.Next(3)}}":{{number}}}""", 1),
                1 => ("GRID", $"[{string.Join(',', some.Select(id => $$"""{"stationId":"{{id}}","at":"{{at}}","load":{{number}}}"""))}]", some.Count),
                2 => ("KEYED", $$"""{"stationId":"{{station}}","kw":{{number}}}""", 1),
                3 => ("SAMPLES", $$"""{"stationId":"{{station}}","at":"{{at}}","wh":{{step * 100}}}""", 1),
                _ => ("EVENTS", $$"""{"stationId":"{{station}}","at":"{{at}}","kw":{{number}}}""", 1),
            };
            // Kafka orders the records of different partitions only by their timestamps.
            await Waiting.UntilAsync(() => Task.FromResult(RecomputeCluster.NowMs > times.LastOrDefault()), () => Task.FromResult("the next millisecond"));
            times.Add(RecomputeCluster.NowMs);
            var partition = topic == "KEYED" ? Murmur2.Partition(station, LiveNode.Shards) : random.Next(LiveNode.Partitions);
            await cluster.SendAsync(topic, partition, value, times[^1], station);
            await cluster.Node!.WaitAppliedAsync(topic, applied[topic] = applied.GetValueOrDefault(topic) + events);
            // An input must not depend on how fast the calls of the previous record are.
            await cluster.Node.WaitUntilAsync("all calls have ended", async () => await cluster.Node.Host.Running!.Shards.SumAsync(
                shard => Stations.Count(id => shard.FindResident(id) is { CallCount: > 0 })) == 0);
        }

        var sinceMs = times[random.Next(10, 25)];
        foreach (var module in cluster.Pipeline.Modules.Keys)
        {
            var recomputed = await cluster.RecomputeAsync(module, "--since", $"{DateTimeOffset.FromUnixTimeMilliseconds(sinceMs):yyyy-MM-ddTHH:mm:ss.fffZ}");
            List<JsonNode> live = [];
            await Waiting.UntilAsync(
                async () => (live = [.. (await cluster.OutputsAsync(module)).Select(fetched => JsonNode.Parse(fetched.Record.Value.Span)!)
                    .Where(upload => Math.Round((double)upload["record_timestamp"]! * 1_000) >= sinceMs)]).Count >= recomputed.Count,
                () => Task.FromResult($"{recomputed.Count} live uploads of {module}"));

            recomputed.Count.ShouldBeGreaterThan(2, module);
            recomputed.ShouldAllBe(upload => (bool)upload["recomputed"]!);
            Comparable(recomputed).ShouldBe(Comparable(live), module);
        }
    }

    private static List<string> Comparable(IEnumerable<JsonNode> uploads) => [.. uploads.Select(upload =>
    {
        upload.AsObject().Remove("timestamp");
        upload.AsObject().Remove("recomputed");
        return upload.ToJsonString();
    }).Order(StringComparer.Ordinal)];
}
