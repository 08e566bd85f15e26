using System.Globalization;
using System.Text;
using System.Text.Json;
using Analytics.Actors.Charging;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Engine.Forecasts;
using Analytics.Actors.Engine.Outputs;

namespace Analytics.Actors.Simulation;

/// <summary>
/// Runs one seed with overlapping sessions in real time. The clock must close the periods of silent stations until their ttl, and the forecasts must be
/// scored with the whole energy of the sessions, although these are longer than the window.
/// </summary>
internal static class SessionSimulator
{
    public const string Module = "energy";

    private const string Topic = "SESSIONS";
    private const int Partitions = 2, Stations = 3, Window = 2, Horizon = 3, ProvisionalPeriods = 4;
    private const int PeriodMs = 4_000, LatenessMs = ProvisionalPeriods * PeriodMs, TtlMs = 120_000, SessionsUntilMs = 40_000;

    private const string Text = """
        { "timeZone": "Z",
          "topics": {
            "SESSIONS": { "start": "earliest", "envelope": "object", "time": "start", "id": "id", "period": "4s", "window": 2, "fill": "zero",
              "lateness": "16s", "ttl": "2min", "triggers": "clock",
              "shape": { "kind": "grid", "times": "t", "rowSeries": [{ "from": "kwh", "kind": "delta", "until": "end" }] } } },
          "modules": {
            "energy": { "topics": ["SESSIONS"], "forecast": { "values": "next", "of": "kwh", "horizon": 3 }, "coalesce": "every", "retries": 10,
              "callTimeout": "5min", "batch": { "kind": "record", "deadline": "10min", "retention": "1s" } } } }
        """;

    private static readonly PipelineConfiguration Pipeline = PipelineOf(Text);

    /// <summary>Returns the pipeline with one piece of its text replaced.</summary>
    public static PipelineConfiguration PipelineWith(string piece, string replacement) => PipelineOf(Text.Replace(piece, replacement, StringComparison.Ordinal));

    /// <summary>The module forecasts zeros, so the sum of its absolute errors is the energy of the labels.</summary>
    public static byte[] ResultOf(ModuleInput input) => JsonSerializer.SerializeToUtf8Bytes(new
    {
        next = new double[Horizon], after = JsonSerializer.Deserialize<string[]>(input.GetJson("t").Span)![^1],
    });

    public static SimulationResult Run(int seed, PlantedBug bug, int? nodes, bool keepsHistory)
    {
        var world = new World(seed, keepsHistory);
        var scenario = bug.FavorScenario(Scenario.Draw(world.Random, nodes)) with { Poisons = 0 };
        // The reference needs every record, the result of every call, and clocks that agree with the sessions.
        var faults = bug.FavorFaults(Faults.Draw(world.Random)) with
        {
            TrimEveryMs = 0, RecreateEveryMs = 0, CommandEveryMs = 0, CallFails = 0, CallLate = 0, CallHangs = 0, CallReturnsNothing = 0,
            ClockJumpEveryMs = 0, ClockSkewMs = 0,
        };
        var cluster = new Cluster(world, scenario, Simulator.SettingsOf(scenario, Pipeline), faults, bug)
        {
            Sources = [.. Enumerable.Range(0, Partitions).Select(partition => new TopicPartition(Topic, partition))], PipelineOf = _ => Pipeline,
        };
        return Simulator.Judge(seed, cluster, () =>
        {
            cluster.Start();
            new Disturbances(cluster).Start(SessionsUntilMs);
            if (!faults.RestoresBackup && world.Chance(0.35)) world.After(world.Between(3_000, SessionsUntilMs - 4_000), cluster.Reshard);
            List<Session> sessions = [.. Enumerable.Range(0, Stations).SelectMany(number => Plan(cluster, number))];
            world.Run(World.StartMs + SessionsUntilMs);
            cluster.Heal();
            world.Run(world.NowMs + TtlMs + 30_000);
            if (!Simulator.RunUntilIdle(world, cluster)) return false;
            foreach (var station in sessions.GroupBy(session => session.Station))
                if (FindProblem(cluster, station.Key, [.. station]) is { } problem) cluster.Checkers.Report(new Finding($"{station.Key}: {problem}"));
            return true;
        });
    }

    private static PipelineConfiguration PipelineOf(string text) => ChargingPipeline.Read(Encoding.UTF8.GetBytes(text), "simulation").Configuration!;

    private static List<Session> Plan(Cluster cluster, int number)
    {
        var (world, station) = (cluster.World, $"S{number}");
        // The first session begins and ends first, so the time from which the window is full does not depend on the faults.
        List<Session> sessions = [new(station, World.StartMs + 100, World.StartMs + 200, 1)];
        for (var index = 0; index < 6; index++)
        {
            var endMs = World.StartMs + world.Between(2_000, SessionsUntilMs);
            sessions.Add(new Session(station, Math.Max(World.StartMs + 300, endMs - world.Between(100, LatenessMs)), endMs, world.Between(1, 50)));
        }

        foreach (var (id, session) in sessions.Index())
        {
            var value = JsonSerializer.SerializeToUtf8Bytes(new { stationId = station, id, start = session.StartMs, end = session.EndMs, kwh = session.Kwh });
            world.After(session.EndMs - world.NowMs,
                () => cluster.Log.Append(new TopicPartition(Topic, number % Partitions), world.NowMs, Encoding.UTF8.GetBytes(station), value, null));
        }

        return sessions;
    }

    // An outage closes several periods in one call, so the origins are taken from the uploads.
    private static string? FindProblem(Cluster cluster, string station, List<Session> sessions)
    {
        var committed = cluster.Store.Timeline.OfType<Committed>().ToList();
        var origins = committed.SelectMany(entry => entry.Checkpoint.OutboxAdded)
            .Where(entry => entry.Destination.Topic.StartsWith("MODULE-OUTPUT-", StringComparison.Ordinal))
            .SelectMany(entry => JsonElement.Parse(entry.Value).GetProperty("stations").EnumerateArray())
            .Where(result => result.GetProperty("station_id").GetString() == station)
            .Select(result => DateTimeOffset.Parse(result.GetProperty("after").GetString()!, CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal))
            .Select(origin => origin.ToUnixTimeMilliseconds() / PeriodMs).ToHashSet();
        var last = (sessions.Max(session => session.EndMs) + TtlMs) / PeriodMs - 1;
        // The ttl can remove the window before the timer closes its last two periods.
        if (origins.Any(origin => origin > last) || Enumerable.Range(2, 5).Any(back => !origins.Contains(last - back)))
            return $"the clock must close each period up to {last}, and the origins are {string.Join(", ", origins.Order())}";

        var labels = origins.Where(origin => origin - Window + 1 >= sessions[0].StartMs / PeriodMs)
            .SelectMany(origin => Enumerable.Range(1, Horizon).Select(lead => origin + lead)).Where(period => period <= origins.Max() - ProvisionalPeriods)
            .Select(period => sessions.Sum(session => session.KwhIn(period))).ToList();
        var scored = committed.SelectMany(entry => entry.Events).OfType<ForecastScored>().Where(happened => happened.Station == station)
            .Aggregate(default(ForecastScores), (sum, happened) => sum + happened.Scores).All;
        return scored.Count == labels.Count && Math.Abs(scored.AbsoluteError - labels.Sum()) < 1e-6 ? null
            : $"{scored.Count} values with {scored.AbsoluteError} kWh were scored, and the labels are {labels.Count} with {labels.Sum()} kWh";
    }

    private sealed record Session(string Station, long StartMs, long EndMs, double Kwh)
    {
        public double KwhIn(long period) =>
            Kwh * Math.Max(0, Math.Min(EndMs, (period + 1) * PeriodMs) - Math.Max(StartMs, period * PeriodMs)) / (EndMs - StartMs);
    }
}
