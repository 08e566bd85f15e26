using System.Text;
using Analytics.Actors.Tool.Demo.Fleet;
using Analytics.Actors.Workshop.Bench.Workloads;
using static System.FormattableString;

namespace Analytics.Actors.Workshop.Bench.Fleet;

/// <summary>
/// The OCPP 1.6 frames of chargers with two guns. Every three hours, each gun has a session of 90 minutes with a reading every 5 minutes. A charger
/// sends a heartbeat every 15 minutes. The chargers' cycles are spread evenly, so the rate is constant. A frame depends only on its charger and time.
/// </summary>
/// <param name="originSeconds">The Unix time from which cycles are counted. No earlier frame may be requested.</param>
/// <param name="startsIdle">True to omit the cycles that began earlier. A stop without its start would become a dead letter after a day.</param>
internal sealed class FleetTraffic(int chargers, long originSeconds, bool startsIdle = false)
{
    public const string Topic = "ocpp-frames";

    private const int Guns = 2, CycleSeconds = 3 * 3_600, GunOffsetSeconds = 3_130, HeartbeatSeconds = 900;
    private const int StartSecond = 20, SessionSeconds = 90 * 60, StopSecond = StartSecond + SessionSeconds, ReadingSeconds = 300;

    // The frames of one gun, by their second in its cycle.
    private static readonly (int Second, Func<Moment, string> Frame)[] Session =
    [
        (0, at => Status(at, "Preparing")),
        (10, at => Invariant($$"""[2,"{{at.Id}}","Authorize",{"idTag":"{{at.Tag}}"}]""")),
        (10, at => Invariant($$$"""[3,"{{{at.Id}}}",{"idTagInfo":{"status":"Accepted"}}]""")),
        (StartSecond, at => Invariant(
            $$"""[2,"{{at.Id}}","StartTransaction",{"connectorId":{{at.Gun}},"idTag":"{{at.Tag}}","meterStart":{{at.Wh}},"timestamp":"{{at.Time}}"}]""")),
        (StartSecond, at => Invariant($$"""[3,"{{at.Id}}",{"idTagInfo":{"status":"Accepted"},"transactionId":{{at.Transaction}}}]""")),
        (StartSecond + 2, at => Status(at, "Charging")),
        .. Enumerable.Range(1, SessionSeconds / ReadingSeconds)
            .Select(number => (StartSecond + (number * ReadingSeconds) - 5, (Func<Moment, string>)(at => Reading(at, "Periodic")))),
        (StopSecond, at => Invariant(
            $$"""[2,"{{at.Id}}","StopTransaction",{"transactionId":{{at.Transaction}},"meterStop":{{at.Wh}},"timestamp":"{{at.Time}}","reason":"Local"}]""")),
        (StopSecond, at => Invariant($$"""[3,"{{at.Id}}",{}]""")),
        (StopSecond + 2, at => Status(at, "Finishing")),
        (StopSecond + 60, at => Status(at, "Available")),
    ];

    private static readonly (int Gun, int Second, Func<Moment, string> Frame)[] Schedule =
    [
        .. Enumerable.Range(1, Guns).SelectMany(gun => Session.Select(step => (gun, step.Second, step.Frame))),
        .. Enumerable.Range(0, CycleSeconds / HeartbeatSeconds)
            .Select(number => (1, (number * HeartbeatSeconds) + 100, (Func<Moment, string>)(at => $$"""[2,"{{at.Id}}","Heartbeat",{}]"""))),
    ];

    // The frames by their second in a cycle that starts at the origin.
    private readonly ILookup<long, (int Step, int Charger)> frames =
        (from step in Enumerable.Range(0, Schedule.Length) from charger in Enumerable.Range(0, chargers) select (Step: step, Charger: charger)).ToLookup(
            frame => (PhaseOf(frame.Charger, chargers) + Schedule[frame.Step].Second + CycleSeconds - (Schedule[frame.Step].Gun * GunOffsetSeconds))
                % CycleSeconds);

    public double FramesPerSecond => (double)chargers * Schedule.Length / CycleSeconds;

    /// <summary>Returns the frames of one second of Unix time.</summary>
    public IEnumerable<WorkloadRecord> At(long second) =>
        from frame in frames[(second - originSeconds) % CycleSeconds]
        let step = Schedule[frame.Step]
        where !startsIdle || second - step.Second >= originSeconds
        select Record(frame.Charger, step.Gun, second, step.Frame);

    /// <summary>Returns a clock-aligned reading of every gun. At a full hour, these readings close the hour of all chargers at once.</summary>
    public IEnumerable<WorkloadRecord> ClockReadings(long second) =>
        from charger in Enumerable.Range(0, chargers)
        from gun in Enumerable.Range(1, Guns)
        select Record(charger, gun, second, at => Reading(at, "Clock"));

    private static long PhaseOf(int charger, int count) => (long)charger * CycleSeconds / count;

    private static string Status(Moment at, string status) => Invariant(
        $$"""[2,"{{at.Id}}","StatusNotification",{"connectorId":{{at.Gun}},"errorCode":"NoError","status":"{{status}}","timestamp":"{{at.Time}}"}]""");

    private static string Reading(Moment at, string context)
    {
        var transaction = at.IsCharging ? Invariant($"\"transactionId\":{at.Transaction},") : "";
        var values = Value(at.Wh, "Energy.Active.Import.Register", "Wh");
        if (at.IsCharging) values += $",{Value(at.Watts, "Power.Active.Import", "W")},{Value(20 + (at.ChargedSeconds / 90), "SoC", "Percent")}";
        return Invariant($$"""[2,"{{at.Id}}{{context[0]}}","MeterValues",{"connectorId":{{at.Gun}},{{transaction}}""")
            + $$""" "meterValue":[{"timestamp":"{{at.Time}}","sampledValue":[{{values}}]}]}]""";

        string Value(long value, string measurand, string unit) =>
            Invariant($$"""{"value":"{{value}}","context":"Sample.{{context}}","measurand":"{{measurand}}","unit":"{{unit}}"}""");
    }

    // The additional cycle keeps the result positive after a phase or a second of the cycle is subtracted.
    private long ElapsedOf(int gun, long second) => second - originSeconds + CycleSeconds + (gun * GunOffsetSeconds);

    private WorkloadRecord Record(int charger, int gun, long second, Func<Moment, string> frame)
    {
        var at = new Moment(charger, gun, second, ElapsedOf(gun, second) - PhaseOf(charger, chargers));
        return new WorkloadRecord(Topic, Encoding.ASCII.GetBytes(Invariant($"CP{charger:D6}")), second * 1_000, Encoding.ASCII.GetBytes(frame(at)));
    }

    /// <summary>The state of a gun at one time. Energy and power vary, so that compression has no unrealistic advantage.</summary>
    /// <param name="Elapsed">The seconds since the start of the gun's first cycle.</param>
    private readonly record struct Moment(int Charger, int Gun, long UnixSeconds, long Elapsed)
    {
        public string Id => Invariant($"{Draw(Elapsed):x16}");

        public string Time => Invariant($"{DateTime.UnixEpoch.AddSeconds(UnixSeconds):s}Z");

        public string Tag => Invariant($"{Draw(Cycle % 20) >> 32:X8}");

        public long Transaction => (Cycle * Guns) + Gun;

        public bool IsCharging => Elapsed % CycleSeconds is > StartSecond and < StopSecond;

        public long ChargedSeconds => Math.Clamp((Elapsed % CycleSeconds) - StartSecond, 0, SessionSeconds);

        public long Wh => StartWhOf(Cycle) + (SessionWh * ChargedSeconds / SessionSeconds);

        public long Watts => (SessionWh * 3_600 / SessionSeconds) - 200 + (long)(Draw(Elapsed) % 400);

        private long Cycle => Elapsed / CycleSeconds;

        private long SessionWh => StartWhOf(Cycle + 1) - StartWhOf(Cycle);

        private long StartWhOf(long cycle) => 1_000_000 + (cycle * 35_000) + (long)(Draw(cycle) % 20_000);

        private ulong Draw(long number) => Noise.Mix(Noise.Mix((ulong)((Charger * Guns) + Gun)) + (ulong)number);
    }
}
