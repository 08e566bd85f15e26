using System.Text;
using System.Text.Json.Nodes;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Records.Binary;
using Analytics.Actors.Engine.Nodes;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Tests.Charging.Ocpp;
using Analytics.Actors.Tests.Engine;

namespace Analytics.Actors.Tests.Charging.Reliability;

/// <summary>A node with the views availability and attempts. Times are minutes since <see cref="OcppFrames.OriginMs"/>.</summary>
internal sealed class FleetNode(string options = "", string sharedOptions = "", string lookups = "", CoreNodeOptions? nodeOptions = null, int partitions = 1)
{
    public static readonly string Heartbeat = OcppFrames.Call("Heartbeat", "");

    public CoreNode Node { get; } = new(
        PipelineOf(options, sharedOptions, lookups), (nodeOptions ?? new CoreNodeOptions()) with { StartMs = OcppFrames.OriginMs });

    public static string PipelineOf(string options, string sharedOptions, string lookups) =>
        $$"""
        { "timeZone": "Z", "lookups": { {{lookups}} },
          "topics": {
            "A": { "source": "frames", "ocpp": "availability" {{options}} {{sharedOptions}} },
            "T": { "source": "frames", "ocpp": "attempts" {{sharedOptions}} } },
          "modules": { "availability": { "topics": ["A"] }, "attempts": { "topics": ["T"] } } }
        """;

    /// <summary>The states that modules have seen at any time.</summary>
    public IEnumerable<string> StatesSeen(string station) => Node.Calls.Where(call => call.Module == "availability" && call.Station == station)
        .SelectMany(call => call.Input["availability"]!["guns"]!.AsArray()).SelectMany(gun => gun!["intervals"]!.AsArray())
        .Select(interval => (string)interval!["state"]!).Distinct();

    public FleetNode At(double minute, params IEnumerable<string> frames) => From("CP1", minute, frames);

    public FleetNode Until(double minute)
    {
        while (OcppFrames.Ms(minute) - Node.NowMs is > 0 and var restMs) Node.Advance(Math.Min(restMs, 24 * 3_600_000));
        return this;
    }

    /// <summary>Sends a heartbeat of each charger every five minutes, including both ends.</summary>
    public FleetNode Beat(double from, double until, params string[] chargers)
    {
        for (var minute = from; minute <= until; minute += 5)
            foreach (var charger in chargers.DefaultIfEmpty("CP1")) From(charger, minute, Heartbeat);
        return this;
    }

    public void Append(string charger, string frame, long timestampMs) => Node.Append(
        new TopicPartition("frames", Murmur2.Partition(charger, partitions)), Encoding.UTF8.GetBytes(charger), Encoding.UTF8.GetBytes(frame.Replace('\'', '"')),
        null, timestampMs);

    public void Forget(string id) => Node.Send(new StationCommandIssued(1, Node.Shard.Id, Node.Shard.Epoch, id, StationCommand.Forget, "operator"));

    public JsonNode Input(string view, string station = "CP1") => Node.Calls.Last(call => call.Module == view && call.Station == station).Input[view]!;

    /// <summary>The intervals of a gun, such as "available 0, faulted 12 GroundFailure".</summary>
    public string Timeline(string gun = "1", string station = "CP1") => string.Join(", ",
        Input("availability", station)["guns"]!.AsArray().Single(known => (string)known!["gunNo"]! == gun)!["intervals"]!.AsArray()
            .Select(interval => Describe(interval!, $"{interval!["state"]} {Minute(interval["start"]!)}")));

    /// <summary>The attempts of a station, such as "1 ok 0-30, 2 fault 40-41 GroundFailure".</summary>
    public string Attempts(string station = "CP1") => string.Join(", ", Input("attempts", station)["recent"]!.AsArray().Select(attempt =>
        Describe(attempt!, $"{attempt!["gunNo"]} {attempt["reason"] ?? "ok"} {Minute(attempt["start"]!)}-{Minute(attempt["end"]!)}")));

    private static string Describe(JsonNode item, string text) => string.Join(' ', (item["errorCodes"]?.AsArray() ?? []).Select(code => $"{code}").Prepend(text));

    private static string Minute(JsonNode time) => FormattableString.Invariant($"{(((DateTimeOffset)time).ToUnixTimeMilliseconds() - OcppFrames.OriginMs) / 60_000.0:0.#}");

    public FleetNode From(string charger, double minute, params IEnumerable<string> frames)
    {
        Until(minute);
        foreach (var frame in frames) Append(charger, frame, Node.NowMs);
        Node.Run();
        return this;
    }
}
