using System.Text;
using System.Text.Json;
using Analytics.Actors.Charging;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Pipeline;

namespace Analytics.Actors.Simulation;

/// <summary>Sessions that are priced and invoiced, and meters whose connectors report at different moments. The pipeline declares no more than it must.</summary>
internal sealed class BillingWorkload(Cluster cluster)
{
    public const string OrderedOutput = "MODULE-OUTPUT-COST";

    /// <summary>What each connector draws per period.</summary>
    public const double PeriodKwh = 3;

    public const int Periods = 8;

    private const string Sessions = "SESSIONS", Discounts = "DISCOUNTS", Meters = "METERS";
    private const int ReadingsPerPeriod = 3, MeteredStations = 2;
    private const long ReadingMs = TelemetryPipeline.PeriodMs / ReadingsPerPeriod, SkewMs = 4_000;

    // No batch may time out, because a revision may overtake nothing.
    private const string Text = """
        {
          "timeZone": "Z",
          "topics": {
            "SESSIONS": { "start": "earliest", "envelope": "list", "fields": ["session"] },
            "DISCOUNTS": { "start": "earliest", "fields": ["discount"], "triggers": false },
            "METERS": { "start": "earliest", "time": "t", "period": "1min", "window": 16, "fill": "missing", "lateness": "1min",
              "shape": { "kind": "grid", "times": "sendTime", "keys": "gunNo", "series": [{ "from": "kwh", "kind": "counter" }] } }
          },
          "modules": {
            "cost": { "topics": ["SESSIONS"], "retries": 0, "callTimeout": "5min", "batch": { "deadline": "10min", "retention": "1s" } },
            "invoice": { "topics": ["SESSIONS"], "dependsOn": ["cost"], MODULE },
            "rebate": { "topics": ["SESSIONS", "DISCOUNTS"], MODULE },
            "metered": { "topics": ["METERS"], MODULE }
          }
        }
        """;

    private const string Module = """ "retries": 20, "callTimeout": "5min", "batch": { "deadline": "10min", "retention": "1s" } """;

    public static IReadOnlyList<TopicPartition> Sources { get; } = [new(Sessions, 0), new(Sessions, 1), new(Discounts, 0), new(Meters, 0)];

    public static PipelineConfiguration Pipeline { get; } = With("", "");

    /// <summary>The sessions of each station in the order of their partition.</summary>
    public Dictionary<string, List<string>> Sent { get; } = [];

    private static long FirstMs => (World.StartMs / 3_600_000 - 1) * 3_600_000;

    /// <summary>Returns the pipeline with one piece of its text replaced.</summary>
    public static PipelineConfiguration With(string piece, string replacement)
    {
        var text = piece.Length == 0 ? Text : Text.Replace(piece, replacement, StringComparison.Ordinal);
        var read = ChargingPipeline.Read(Encoding.UTF8.GetBytes(text.Replace("MODULE }", Module + "}", StringComparison.Ordinal)), "simulation");
        return read.Configuration ?? throw new InvalidOperationException(string.Join("\n", read.Problems));
    }

    public void Plan()
    {
        var world = cluster.World;
        for (var number = 0; number < Math.Min(cluster.Scenario.Records, 40); number++)
        {
            var partition = number % 2;
            world.After(world.Between(0, 6_000), () => SendSessions(partition));
        }

        world.After(world.Between(0, 6_000), () => Append(new(Discounts, 0), new { stationId = "S0", discount = "d" }));
        // The readings arrive in one burst, so that no connector becomes overdue by the passage of time.
        world.After(world.Between(0, 6_000), SendReadings);
    }

    private void SendSessions(int partition)
    {
        var stations = Enumerable.Range(0, 4).Where(_ => cluster.World.Chance(0.5)).DefaultIfEmpty(0).Select(index => $"S{(2 * index) + partition}");
        Append(new(Sessions, partition), stations.Select(station => new { stationId = station, session = NewSession(station) }).ToList());
    }

    private string NewSession(string station)
    {
        if (!Sent.TryGetValue(station, out var sessions)) Sent.Add(station, sessions = []);
        sessions.Add($"{station}-{sessions.Count}");
        return sessions[^1];
    }

    // Connector B reports a few seconds after A. At the second station, B is offline for several periods and then delivers what it has buffered.
    private void SendReadings()
    {
        const int Readings = Periods * ReadingsPerPeriod, OfflineFrom = 5, OfflineUntil = 18;
        for (var station = 0; station < MeteredStations; station++)
        {
            for (var reading = 0; reading <= Readings; reading++)
            {
                SendReading(station, "A", reading, 1_000);
                var isOffline = station == 1 && reading is >= OfflineFrom and < OfflineUntil;
                var first = station == 1 && reading == OfflineUntil ? OfflineFrom : reading;
                for (var buffered = first; buffered <= reading && !isOffline; buffered++) SendReading(station, "B", buffered, 1_000 + SkewMs);
            }
        }
    }

    private void SendReading(int station, string gun, int reading, long afterMs) => Append(new(Meters, 0), new
    {
        stationId = $"M{station}", gunNo = gun, t = FirstMs + (reading * ReadingMs) + afterMs, kwh = 100 + (reading * PeriodKwh / ReadingsPerPeriod),
    });

    private void Append(TopicPartition source, object value) =>
        cluster.Log.Append(source, cluster.World.NowMs, null, JsonSerializer.SerializeToUtf8Bytes(value), null);
}
