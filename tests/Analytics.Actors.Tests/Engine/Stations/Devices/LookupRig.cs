using System.Globalization;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Records.Binary;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Nodes;

namespace Analytics.Actors.Tests.Engine.Stations.Devices;

/// <summary>A node whose topics find their stations in the lookup "sites". Times are minutes after a full hour, one day before the node's clock.</summary>
internal sealed class LookupRig(string? pipeline = null, CoreNodeOptions? options = null)
{
    public const string FromTopic = """ "source": "INFO", "transform": "value.devices[].{id: @, station: $.value.site}" """;

    private const long FirstMs = (CoreNode.StartMs / 3_600_000 - 24) * 3_600_000;

    public CoreNode Node { get; } = new(pipeline ?? PipelineWith(), options ?? new CoreNodeOptions { Shards = 3 });

    /// <summary>Each committed call of the module "ticket" as STATION:TICKET.</summary>
    public IEnumerable<string> Tickets => Node.Uploads("ticket").SelectMany(upload => upload["stations"]!.AsArray())
        .Select(result => $"{result!["station_id"]}:{result["saw"]}");

    public long StationCount => Node.Core.Running.Sum(shard => shard.StationCount);

    public static string PipelineWith(string lookup = FromTopic, string topics = "", string modules = "") => $$"""
        { "timeZone": "Z", "lookups": { "sites": { {{lookup}} } },
          "topics": { {{topics}}
            "TICKETS": { "station": { "lookup": "sites", "by": "device" }, "fields": ["ticket"] },
            "METERS": { "station": { "lookup": "sites", "by": "device" }, "time": "t", "period": "1h", "window": 6, "fill": "missing",
              "shape": { "kind": "grid", "times": "times", "keys": "device", "series": [
                { "from": "kwh", "kind": "counter" }, { "from": "status", "kind": "state", "in": ["Charging"] } ] } } },
          "modules": { {{modules}} "ticket": { "topics": ["TICKETS"], "retries": 5 }, "meter": { "topics": ["METERS"] } } }
        """;

    public static long Ms(int minute) => FirstMs + minute * 60_000L;

    /// <summary>Returns an id with this prefix that belongs to a shard of three.</summary>
    public static string IdIn(int shard, string prefix) =>
        Enumerable.Range(1, 100).Select(number => prefix + number.ToString(CultureInfo.InvariantCulture)).First(id => Murmur2.Partition(id, 3) == shard);

    public void Assign(int minute, string key, string? site, params string[] devices)
    {
        Write("INFO", minute, key, new { site, devices });
        Node.Run();
    }

    public void Delete(int minute, string key)
    {
        WriteTombstone(minute, key);
        Node.Run();
    }

    public void WriteTombstone(int minute, string key)
    {
        Node.WriteTombstone("INFO", key);
        var log = (List<CoreNode.LogEntry>)Node.Log("INFO");
        log[^1] = log[^1] with { TimestampMs = Ms(minute) };
    }

    public void Ticket(int minute, string device, string ticket) => Produce("TICKETS", minute, device, new { device, ticket });

    public void Reading(int minute, string device, double kwh, int? sentMinute = null) =>
        Produce("METERS", sentMinute ?? minute, device, new { device, t = Ms(minute), kwh });

    public void Status(int minute, string device, string status) => Produce("METERS", minute, device, new { device, t = Ms(minute), status });

    public void Produce(string topic, int minute, string key, object value)
    {
        Write(topic, minute, key, value);
        Node.Run();
    }

    public void Write(string topic, int minute, string key, object value)
    {
        Node.Module("ticket", call => CoreNode.Result(new JsonObject { ["saw"] = call.Input["ticket"]!.ToJsonString().Trim('[', ']', '"') }.ToJsonString()));
        Node.Append(new TopicPartition(topic, 0), Encoding.UTF8.GetBytes(key), JsonSerializer.SerializeToUtf8Bytes(value), null, Ms(minute));
    }

    /// <summary>Closes the first six hours of a site with the reading of another device, and returns one series of a device. Missing values are 0.</summary>
    public double[] Hours(string site, string device, string series = "kwh")
    {
        Assign(0, "clock-" + site, site, "clock-" + site);
        // Every other device is overdue by then. A period that has waited closes alone, and the timer closes the others.
        Reading(375, "clock-" + site, 0);
        Node.Advance(10_000);
        var input = Node.Calls.Last(call => call.Module == "meter" && call.Station == site).Input;
        var column = input["device"]!.AsArray().Select(key => (string)key!).ToList().IndexOf(device);
        return [.. input[series]!.AsArray().Select(row => column < 0 ? 0 : (double?)row![column] ?? 0)];
    }

    public void ReplayDeadLetters()
    {
        foreach (var shard in Node.Core.Running.ToList())
        {
            var rows = Node.Store.ReadDeadLettersAsync(shard.Id, new DeadLetterFilter(State: DeadLetterState.Open), 0, 1_000, default)
                .AsTask().GetAwaiter().GetResult();
            Node.Send(new DeadLettersRequested(shard.Id, shard.Epoch, [.. rows.Select(row => row.DeadLetter)], DeadLetterState.Replayed, "anna"));
        }
    }
}
