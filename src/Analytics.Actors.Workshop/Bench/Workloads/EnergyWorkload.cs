using System.Text;
using Analytics.Actors.Workshop.Bench.Fleet;
using static System.FormattableString;

namespace Analytics.Actors.Workshop.Bench.Workloads;

/// <summary>
/// OCPP 1.6 calls of chargers with two guns, each followed by its response. In each block of six hours, each gun has one session of
/// 90 minutes with a reading every 5 minutes. A charger sends a heartbeat every 15 minutes. Unlike <see cref="FleetTraffic"/>, all
/// sessions are complete, so the total energy is known. The last heartbeat follows the last block, and closes its last hour.
/// </summary>
internal sealed class EnergyWorkload : Workload
{
    public const int FramesPerBlock = 2 * (HeartbeatsPerBlock + (Guns * (Readings + 4)));
    public const long BlockMs = BlockSeconds * 1_000L;

    private const int Guns = 2, BlockSeconds = 6 * 3_600, HeartbeatSeconds = 900, HeartbeatsPerBlock = BlockSeconds / HeartbeatSeconds;
    private const int Readings = 18, ReadingSeconds = 300, ReadingWh = 900, SessionSeconds = Readings * ReadingSeconds;
    private const int Preparing = -20, Charging = 1, Available = SessionSeconds + 60;

    // The seconds of a session's calls, counted from its start. The last reading is the stop.
    private static readonly int[] Steps =
        [Preparing, 0, Charging, .. Enumerable.Range(1, Readings).Select(reading => reading * ReadingSeconds), Available];

    private readonly int blocks;
    private readonly Call[] calls;

    public EnergyWorkload(int chargers, int blocks, WorkloadOptions options)
        : base(chargers, options)
    {
        this.blocks = blocks;
        calls = [.. Enumerable.Range(0, chargers).SelectMany(CallsOf).OrderBy(call => call.Second)];
    }

    public override string Name => "energy";

    public override IReadOnlyList<string> Topics { get; } = [FleetTraffic.Topic];

    public long Frames => 2L * calls.Length;

    public double EnergyKwh => (double)Stations * blocks * Guns * Readings * ReadingWh / 1_000;

    public override WorkloadRecord At(long number)
    {
        var call = calls[number / 2];
        var timeMs = Options.StartMs + (call.Second * 1_000L);
        var (action, request, response) = Payloads(call, Invariant($"{DateTime.UnixEpoch.AddMilliseconds(timeMs):s}Z"));
        var id = Invariant($"m{number / 2}");
        var frame = number % 2 == 0 ? $"""[2,"{id}","{action}",{request}]""" : $"""[3,"{id}",{response}]""";
        return Record(FleetTraffic.Topic, Invariant($"C{call.Charger}"), timeMs, Encoding.ASCII.GetBytes(frame));
    }

    public override string Pipeline(bool keyed) =>
        $$"""
        {
          "timeZone": "+00:00",
          "topics": {
            "SCHEDULE-STATION-REALTIME-DATA": {
              "source": "{{FleetTraffic.Topic}}", "ocpp": "power", "period": "1h", "window": 168,
              "start": "earliest", "keyed": {{(keyed ? "\"station\"" : "false")}}
            }
          },
          "modules": {
            "evaluation_model": { "topics": ["SCHEDULE-STATION-REALTIME-DATA"] }
          }
        }
        """;

    private IEnumerable<Call> CallsOf(int charger) => Enumerable.Range(1, blocks * HeartbeatsPerBlock)
        .Select(number => new Call((number * HeartbeatSeconds) + (charger % HeartbeatSeconds) + 1, charger, Gun: 0, Step: 0))
        .Concat(
            from block in Enumerable.Range(0, blocks)
            from gun in Enumerable.Range(1, Guns)
            let start = (block * BlockSeconds) + 30 + (int)(Draw(TransactionOf(charger, block, gun), 1) % (4 * 3_600))
            from step in Steps
            select new Call(start + step, charger, gun, step));

    // Hours.java derives the gun from the parity of the id.
    private int TransactionOf(int charger, int block, int gun) => (((block * Stations) + charger) * Guns) + gun;

    private (string Action, string Request, string Response) Payloads(Call call, string time)
    {
        var block = call.Second / BlockSeconds;
        var transaction = TransactionOf(call.Charger, block, call.Gun);
        var wh = (1_000L * call.Charger) + (((block * Readings) + (call.Step / ReadingSeconds)) * ReadingWh);
        (string, string, string) Status(string status) => (
            "StatusNotification",
            Invariant($$"""{"connectorId":{{call.Gun}},"status":"{{status}}","errorCode":"NoError","timestamp":"{{time}}"}"""), "{}");

        return call.Step switch
        {
            _ when call.Gun == 0 => ("Heartbeat", "{}", $$"""{"currentTime":"{{time}}"}"""),
            Preparing => Status("Preparing"),
            Charging => Status("Charging"),
            Available => Status("Available"),
            0 => (
                "StartTransaction", Invariant($$"""{"connectorId":{{call.Gun}},"idTag":"A","meterStart":{{wh}},"timestamp":"{{time}}"}"""),
                Invariant($$$"""{"transactionId":{{{transaction}}},"idTagInfo":{"status":"Accepted"}}""")),
            SessionSeconds => (
                "StopTransaction", Invariant($$"""{"transactionId":{{transaction}},"meterStop":{{wh}},"timestamp":"{{time}}"}"""), "{}"),
            _ => (
                "MeterValues",
                Invariant($$"""{"connectorId":{{call.Gun}},"transactionId":{{transaction}},"meterValue":[{"timestamp":"{{time}}",""")
                    + Invariant($$"""
                        "sampledValue":[{"value":"{{wh}}"},{"value":"10800","measurand":"Power.Active.Import","unit":"W"}]}]}
                        """),
                "{}"),
        };
    }

    /// <param name="Gun">The gun of the session, or 0 for a heartbeat.</param>
    /// <param name="Step">The seconds since the start of the session.</param>
    private readonly record struct Call(int Second, int Charger, int Gun, int Step);
}
