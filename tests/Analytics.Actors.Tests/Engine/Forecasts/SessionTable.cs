using System.Text;
using System.Text.Json;
using Analytics.Actors.Charging;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Node.Offline;

namespace Analytics.Actors.Tests.Engine.Forecasts;

internal sealed record TableSession(string Station, string Gun, long StartMs, long EndMs, double Kwh);

/// <summary>A table of sessions, with a pipeline that forecasts its energy per hour and the labels that a naive computation gives.</summary>
internal sealed record SessionTable(IReadOnlyList<TableSession> Sessions)
{
    public const long HourMs = 3_600_000;
    public const string Module = "forecast";

    /// <summary>Four days before daylight saving time begins in Berlin.</summary>
    public static readonly long StartMs = new DateTimeOffset(2025, 3, 26, 0, 0, 0, TimeSpan.Zero).ToUnixTimeMilliseconds();

    public int Window { get; init; } = 48;
    public int Horizon { get; init; } = 24;
    public int LatenessHours { get; init; } = 168;
    public bool IsKeyed { get; init; }
    public string Triggers { get; init; } = "clock";

    /// <summary>More keys of the topic, each with a comma after it.</summary>
    public string Options { get; init; } = "";

    public PipelineConfiguration Pipeline
    {
        get
        {
            var reading = ChargingPipeline.Read(Encoding.UTF8.GetBytes($$"""
                { "timeZone": "Europe/Berlin",
                  "topics": { "SESSIONS": { {{Options}} "time": "start", "id": "id", "period": "1h", "window": {{Window}}, "fill": "zero",
                    "lateness": "{{LatenessHours}}h", "triggers": "{{Triggers}}", "shape": { "kind": "grid", "times": "hour",
                    {{(IsKeyed ? "\"keys\": \"gun\", \"series\"" : "\"rowSeries\"")}}: [{ "from": "kwh", "kind": "delta", "until": "end" }] } } },
                  "modules": { "{{Module}}": { "topics": ["SESSIONS"], "forecast": { "values": "next", "of": "kwh", "horizon": {{Horizon}} } } } }
                """), "pipeline.json");
            return reading.Configuration.ShouldNotBeNull(string.Join('\n', reading.Problems));
        }
    }

    /// <summary>Returns a session of station S, with its times in hours since <see cref="StartMs"/>.</summary>
    public static TableSession Session(double from, double until, double kwh, string station = "S") =>
        new(station, "1", StartMs + (long)(from * HourMs), StartMs + (long)(until * HourMs), kwh);

    public static CallOutcome ResultOf(IEnumerable<double> next) => new(CallOutcomeKind.Result, JsonSerializer.SerializeToUtf8Bytes(new { next }), "");

    public double KwhIn(string station, long hourMs) => Sessions.Where(session => session.Station == station).Sum(session =>
        session.Kwh * Math.Max(0, Math.Min(session.EndMs, hourMs + HourMs) - Math.Max(session.StartMs, hourMs)) / (session.EndMs - session.StartMs));

    /// <summary>Sends each session at its end.</summary>
    public OfflineRunner Run(IOfflineObserver observer)
    {
        var runner = new OfflineRunner(Pipeline, observer, StartMs, skipsIdleWork: true);
        foreach (var (id, session) in Sessions.OrderBy(session => session.EndMs).Index())
        {
            runner.AdvanceTo(session.EndMs);
            var row = new { stationId = session.Station, id, gun = session.Gun, start = session.StartMs, end = session.EndMs, kwh = session.Kwh };
            runner.Record(new LogRecord(new TopicPartition("SESSIONS", 0), id, runner.NowMs, JsonSerializer.SerializeToUtf8Bytes(row)));
        }

        runner.Advance(HourMs + OfflineRunner.SettleMs);
        return runner;
    }
}
