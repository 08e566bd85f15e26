using System.Text;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Tool.Demo.Fleet;
using static Analytics.Actors.Core.Times.Milliseconds;

namespace Analytics.Actors.Tool.Demo.Ocpp;

/// <summary>
/// Generates the records of a fleet of OCPP chargers, beginning <see cref="PastDays"/> days ago. The seed and the current time determine
/// every byte. This class is not thread-safe.
/// </summary>
internal sealed class ChargerFleet
{
    /// <summary>The module customer_mining needs 14 days of sessions, and it receives the sessions of a day only on the next day.</summary>
    public const int PastDays = 16;
    private const long TransferMs = 200;

    private static readonly string[] DeviceTopics =
        [ScheduleTopics.Pv, ScheduleTopics.Storage, ScheduleTopics.HostDcdc, ScheduleTopics.HostAcdc, ScheduleTopics.Meter];

    private readonly string topic;
    private readonly Queue<DemoRecord> published = new();
    private readonly PayloadWriter payloads = new();

    /// <param name="topic">The Kafka topic of the frames.</param>
    public ChargerFleet(string topic, int chargers, int seed, LocalClock timeZone, long nowMs)
    {
        this.topic = topic;
        LiveFromMs = LocalClock.Floor(nowMs, 1_000);
        StartMs = timeZone.StartOfPeriod(nowMs, HourMs) - PastDays * 24 * HourMs;
        Ledger = new EnergyLedger(StartMs, timeZone);
        var options = new FleetOptions { StartMs = nowMs, Seed = seed, TimeZone = timeZone };
        var random = new Random(seed);
        Chargers = [.. Enumerable.Range(0, chargers).Select(index =>
        {
            var id = FormattableString.Invariant($"CP{index + 1:0000}");
            var plan = new StationPlan(
                Hosts: 1, $"{id}-H", ModulesPerHost: 6, Guns: 2 + index % 2, Storages: 1, Decimals: 1, Load: null) { Id = id };
            var site = new SimulatedStation(options, index, random, plan);
            return new SimulatedCharger(
                this, site, ChargerModel.All[index % ChargerModel.All.Count], LiveIncidentOf(index), new Random(random.Next()));
        })];
    }

    /// <summary>The start of the first simulated hour.</summary>
    public long StartMs { get; }

    /// <summary>From this time on, the chargers report every few seconds.</summary>
    public long LiveFromMs { get; }

    public Timeline Timeline { get; } = new();
    public EnergyLedger Ledger { get; }
    public IncidentLedger Incidents { get; } = new();
    public IReadOnlyList<SimulatedCharger> Chargers { get; }

    /// <summary>
    /// Advances the simulation to the given time, and returns the frames in the order in which the central system sees them.
    /// </summary>
    public IEnumerable<DemoRecord> FramesUntil(long timeMs)
    {
        while (published.Count > 0 || Timeline.Step(timeMs))
            if (published.TryDequeue(out var frame)) yield return frame;
    }

    /// <summary>Ends the simulation one second after its last event, and returns the last frames.</summary>
    public IReadOnlyList<DemoRecord> Finish()
    {
        Timeline.Clear();
        foreach (var charger in Chargers) Timeline.After(1_000, charger.Finish);
        List<DemoRecord> frames = [.. FramesUntil(Timeline.NowMs + 1_000)];
        Ledger.Close(Timeline.NowMs);
        return frames;
    }

    /// <summary>
    /// Takes all guns out of service, and returns the frames. It must follow <see cref="Finish"/>. The module reliability uploads its
    /// figures only with an alert or at the end of a day, so this gives a last result for every charger.
    /// </summary>
    public IReadOnlyList<DemoRecord> ShutDown(long nowMs)
    {
        var timeMs = Math.Max(LocalClock.Floor(nowMs, 1_000), Timeline.NowMs + 1_000);
        Timeline.Clear();
        foreach (var charger in Chargers)
        {
            foreach (var gun in charger.Guns) Timeline.At(timeMs, () => charger.SetStatus(gun, SimulatedStatus.Unavailable));
        }

        return [.. FramesUntil(timeMs)];
    }

    /// <summary>Returns the records of the topics that OCPP does not cover, except for the station parameters.</summary>
    public IEnumerable<DemoRecord> SiteRecords(long nowMs)
    {
        yield return new DemoRecord(
            ScheduleTopics.Calendar, null, nowMs, payloads.Calendar(Chargers[0].Site.LocalTime(nowMs)), Expectation.Global);
        foreach (var site in Chargers.Select(charger => charger.Site))
        {
            yield return Record(ScheduleTopics.CarPrice, site, nowMs, payloads.List([site], nowMs, "fee", payloads.Price));
            yield return Record(ScheduleTopics.Weather, site, nowMs, payloads.List([site], nowMs, "weather", payloads.Weather));
            foreach (var device in DeviceTopics)
            {
                payloads.Device(device, site, 0, nowMs);
                yield return Record(device, site, nowMs, payloads.Take());
            }
        }
    }

    /// <summary>Returns the station parameters. They trigger load_prediction and all modules that depend on it.</summary>
    public IEnumerable<DemoRecord> Parameters(long nowMs) =>
        Chargers.Select(charger =>
            Record(ScheduleTopics.StationParam, charger.Site, nowMs, payloads.List([charger.Site], nowMs, null, payloads.Param)));

    public void Publish(string charger, string frame) =>
        published.Enqueue(
            new DemoRecord(topic, charger, Timeline.NowMs + TransferMs, Encoding.UTF8.GetBytes(frame), Expectation.Of(charger)));

    // The second charger model has an offline queue.
    private static Incident? LiveIncidentOf(int index) => (index % (4 * ChargerModel.All.Count)) switch
    {
        0 => Incident.GroundFault,
        1 => Incident.Silence,
        _ => null,
    };

    private static DemoRecord Record(string name, SimulatedStation site, long nowMs, byte[] value) =>
        new(name, site.Id, nowMs, value, site.SingleEvent);
}
