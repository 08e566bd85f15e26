using System.Globalization;

namespace Analytics.Actors.Tool.Demo.Fleet;

/// <summary>
/// Generates the records of a fleet of simulated charging stations. The output is deterministic: the seed and the start time decide every byte,
/// regardless of how the caller steps its clock. An initial burst sends the data that the modules need for every station. Then records flow at the
/// requested rate, with an occasional invalid record. Not thread-safe.
/// </summary>
internal sealed class StationFleet
{
    // The share of each topic per thousand records. The other topics follow the fleet's own schedule.
    private static readonly (string Topic, int Share)[] Mix =
    [
        (ScheduleTopics.CarOrder, 600), (ScheduleTopics.HostDcdc, 300),
        (ScheduleTopics.Storage, 25), (ScheduleTopics.HostAcdc, 20), (ScheduleTopics.Gun, 20), (ScheduleTopics.Pv, 10),
        (ScheduleTopics.Meter, 21), (ScheduleTopics.Error, 4),
    ];

    private const long LateStationsWaitMs = 4_000;

    private readonly FleetOptions options;
    private readonly SimulatedStation[] stations;
    private readonly SimulatedGun[] guns;
    private readonly Random random;
    private readonly PayloadWriter payloads = new();
    private readonly BadRecords badRecords;
    private readonly PriorityQueue<ScheduledRecord, (long DueMs, long Sequence)> schedule = new();
    private readonly int[] credits = new int[Mix.Length];
    private readonly int[] stationCursors = new int[Mix.Length];
    private readonly long flowFromMs;
    private long scheduled, flowed, sessions, orders, badCount, pvRecords, lastDueMs;
    private int gunCursor, badCursor;

    /// <param name="options">See <see cref="FleetOptions"/>.</param>
    public StationFleet(FleetOptions options)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(options.Stations, 1);
        this.options = options;
        random = new Random(options.Seed);
        stations = [.. Enumerable.Range(0, options.Stations).Select(index => new SimulatedStation(options, index, random))];
        badRecords = new BadRecords(payloads, options);
        // A car connects to every station's first gun, so that each station has orders from the start. The other guns follow the typical load.
        guns = [.. stations.Where(station => !station.IsSilent).SelectMany(station => station.Guns)];
        foreach (var gun in guns)
        {
            if (gun.Index == 0 || random.NextDouble() < gun.Station.TypicalLoad(options.StartMs))
                Connect(gun, options.StartMs - random.Next(40 * 60_000), mustLast: gun.Index == 0);
            else
                ScheduleArrival(gun, options.StartMs);
        }

        random.Shuffle(guns);
        flowFromMs = ScheduleBurst() + 500;
        lastDueMs = options.StartMs;
        if (options.BadRecordEveryMs > 0) Schedule(options.StartMs + options.BadRecordEveryMs, options.BadRecordEveryMs, NextBadRecord);
    }

    public int StationCount => stations.Length;

    /// <summary>The ids of all stations that send records.</summary>
    public IEnumerable<string> ActiveStations => stations.Where(station => !station.IsSilent).Select(station => station.Id);

    /// <summary>The time at which the initial burst ends and the steady flow begins.</summary>
    public long FlowFromMs => flowFromMs;

    /// <summary>
    /// Lazily generates the records that are due by <paramref name="nowMs"/> and have not been returned yet, at most <paramref name="count"/>. Without a
    /// rate, only the count ends the sequence.
    /// </summary>
    public IEnumerable<DemoRecord> Next(long nowMs, int count = int.MaxValue)
    {
        for (var given = 0; given < count;)
        {
            var flowDueMs = FlowDueMs(nowMs);
            DemoRecord? record;
            if (schedule.TryPeek(out var next, out var key) && key.DueMs <= flowDueMs)
            {
                if (key.DueMs > nowMs) yield break;
                schedule.Dequeue();
                lastDueMs = Math.Max(lastDueMs, key.DueMs);
                record = next.Make(key.DueMs);
                // Apart from the invalid records, the schedule holds the initial data and the rounds in which all stations push.
                if (record is { Expectation.Bad: null }) record = record.InBurst();
                if (next.PeriodMs > 0) Schedule(key.DueMs + next.PeriodMs, next.PeriodMs, next.Make);
            }
            else
            {
                if (flowDueMs > nowMs) yield break;
                flowed++;
                lastDueMs = Math.Max(lastDueMs, flowDueMs);
                record = NextOfFlow(flowDueMs);
            }

            if (record is null) continue;
            given++;
            yield return record;
        }
    }

    private sealed record ScheduledRecord(long PeriodMs, Func<long, DemoRecord?> Make);

    private void Schedule(long dueMs, long periodMs, Func<long, DemoRecord?> make) =>
        schedule.Enqueue(new ScheduledRecord(periodMs, make), (dueMs, scheduled++));

    private long FlowDueMs(long nowMs) => options.RecordsPerSecond > 0
        ? flowFromMs + (long)(flowed * 1000 / options.RecordsPerSecond)
        : Math.Max(flowFromMs, Math.Max(lastDueMs, nowMs));

    // Schedules the data that most modules wait for, in this order: calendar, solar power, parameters, tariffs, weather, hosts and history.
    private long ScheduleBurst()
    {
        var punctual = stations.Where(station => station is { IsSilent: false, IsLate: false }).ToArray();
        var late = stations.Where(station => station.IsLate).ToArray();
        foreach (var station in punctual) station.ActiveFromMs = options.StartMs;
        foreach (var station in late) station.ActiveFromMs = options.StartMs + LateStationsWaitMs;
        Schedule(options.StartMs, options.SlowTopicsEveryMs, due =>
            new DemoRecord(ScheduleTopics.Calendar, null, due, payloads.Calendar(stations[0].LocalTime(due)), Expectation.Global));
        ScheduleBurst(late, options.StartMs + LateStationsWaitMs);
        return ScheduleBurst(punctual, options.StartMs);
    }

    private long ScheduleBurst(SimulatedStation[] selected, long fromMs)
    {
        var dueMs = fromMs;
        foreach (var group in selected.Chunk(options.StationsPerList))
        {
            Schedule(dueMs, 0, due => List(ScheduleTopics.Pv, group, due, "photovoltaicMessage", payloads.Pv));
            Schedule(dueMs, options.SlowTopicsEveryMs, due => List(ScheduleTopics.StationParam, group, due, null, payloads.Param));
            Schedule(dueMs, options.SlowTopicsEveryMs, due => List(ScheduleTopics.CarPrice, group, due, "fee", payloads.Price));
            Schedule(dueMs, options.SlowTopicsEveryMs, due => List(ScheduleTopics.Weather, group, due, "weather", payloads.Weather));
            foreach (var (station, host) in group.SelectMany(station => station.Hosts.Select((_, host) => (station, host))))
                Schedule(dueMs, 0, due => Host(station, host, due));

            dueMs += 1 + group.Length * 5_000L * 1000 / options.BurstBytesPerSecond;
        }

        // The first push is part of the burst. Later pushes are spread over the period.
        var groups = RealtimeGroups(selected).ToArray();
        for (var index = 0; index < groups.Length; index++)
        {
            var group = groups[index];
            Schedule(dueMs, 0, due => Realtime(group, due));
            Schedule(dueMs, 0, due => List(ScheduleTopics.CarOrder, group, due, null, payloads.PastOrders, PayloadWriter.PastDays));
            var again = dueMs + options.RealtimePushEveryMs * (index + 1) / groups.Length;
            Schedule(again, options.RealtimePushEveryMs, due => Realtime(group, due));
            dueMs += 1 + group.Sum(RealtimeBytes) * 1000 / options.BurstBytesPerSecond;
        }

        return dueMs;
    }

    private IEnumerable<SimulatedStation[]> RealtimeGroups(SimulatedStation[] selected)
    {
        var group = new List<SimulatedStation>();
        var bytes = 0L;
        foreach (var station in selected)
        {
            var more = RealtimeBytes(station);
            if (group.Count > 0 && (bytes + more > options.RealtimeRecordBytesMax || group.Count == options.StationsPerList))
            {
                yield return [.. group];
                group.Clear();
                bytes = 0;
            }

            group.Add(station);
            bytes += more;
        }

        if (group.Count > 0) yield return [.. group];
    }

    // An upper bound: the row's fixed fields, plus the number and two power values of each gun.
    private long RealtimeBytes(SimulatedStation station) => options.HoursPerPush * (250L + station.Guns.Count * 19L);

    private static SimulatedStation[] Active(SimulatedStation[] group, long nowMs) =>
        Array.TrueForAll(group, station => station.IsActiveAt(nowMs)) ? group : [.. group.Where(station => station.IsActiveAt(nowMs))];

    private DemoRecord? List(string topic, SimulatedStation[] group, long dueMs, string? field, Action<SimulatedStation, long> write, int itemsEach = 1)
    {
        var active = Active(group, dueMs);
        return active.Length == 0 ? null : new DemoRecord(topic, null, dueMs, payloads.List(active, dueMs, field, write), OneItemEach(active, itemsEach));
    }

    private DemoRecord? Realtime(SimulatedStation[] group, long dueMs)
    {
        var active = Active(group, dueMs);
        if (active.Length == 0) return null;
        payloads.BeginList("realTimeData");
        foreach (var station in active) payloads.Realtime(station, dueMs, options.HoursPerPush);
        payloads.EndList("realTimeData");
        return new DemoRecord(ScheduleTopics.RealtimeData, null, dueMs, payloads.Take(), OneItemEach(active, options.HoursPerPush));
    }

    private DemoRecord? Host(SimulatedStation station, int host, long dueMs) => !station.IsActiveAt(dueMs) ? null : new DemoRecord(
        ScheduleTopics.HostDcdc, station.Id, Timestamp(station, dueMs),
        payloads.SingleItem(station, dueMs, (one, now) => payloads.Dcdc(one, host, now)), station.SingleEvent);

    private static Expectation OneItemEach(SimulatedStation[] group, int itemsEach) => group.Length == 1
        ? group[0].SingleEvent
        : new Expectation { Events = [.. group.Select((station, position) => new ExpectedEvent(station.Id, position * itemsEach))] };

    private DemoRecord? NextBadRecord(long dueMs)
    {
        var first = NextActive(ref badCursor, dueMs);
        var second = NextActive(ref badCursor, dueMs);
        // Kinds that need two different stations are skipped if only one is active.
        var kind = BadRecords.KindOf((int)badCount++);
        if (first is null || second is null
            || (first == second && kind is BadRecordKind.MissingId or BadRecordKind.NullId or BadRecordKind.BooleanId or BadRecordKind.ItemNotObject))
            return null;
        return badRecords.Make(kind, first, second, dueMs);
    }

    private SimulatedStation? NextActive(ref int cursor, long nowMs)
    {
        for (var tried = 0; tried < stations.Length; tried++)
        {
            var station = stations[cursor++ % stations.Length];
            if (cursor >= stations.Length) cursor = 0;
            if (station.IsActiveAt(nowMs)) return station;
        }

        return null;
    }

    // Picks the topic with the most credit, so that the mix holds over any interval and not only on average.
    private DemoRecord? NextOfFlow(long dueMs)
    {
        var most = 0;
        for (var topic = 0; topic < Mix.Length; topic++)
        {
            credits[topic] += Mix[topic].Share;
            if (credits[topic] > credits[most]) most = topic;
        }

        // Each topic appears once at the start, so that a slow demo shows all of them.
        if (flowed <= Mix.Length) most = (int)flowed - 1;
        credits[most] -= 1_000;
        if (Mix[most].Topic == ScheduleTopics.CarOrder) return NextOrder(dueMs);
        var station = NextActive(ref stationCursors[most], dueMs);
        return station is null ? null : Device(Mix[most].Topic, station, dueMs);
    }

    private DemoRecord Device(string topic, SimulatedStation station, long dueMs)
    {
        // The device is chosen randomly, so that all devices of a station report.
        var choice = random.Next(1 << 20);
        if (topic == ScheduleTopics.Pv && pvRecords++ % 4 == 3)
        {
            // In the newer format, a gateway reports several stations in one record.
            var group = stations.Skip(station.Index).Take(options.StationsPerList).Where(one => one.IsActiveAt(dueMs)).ToArray();
            return new DemoRecord(topic, null, dueMs, payloads.List(group, dueMs, "photovoltaicMessage", payloads.Pv), OneItemEach(group, 1));
        }

        payloads.Device(topic, station, choice, dueMs);
        return new DemoRecord(topic, station.Id, Timestamp(station, dueMs), payloads.Take(), station.SingleEvent);
    }

    private long Timestamp(SimulatedStation station, long dueMs) =>
        station.IsLate ? dueMs - random.Next(SimulatedStation.LagMsMax) : dueMs;

    private DemoRecord? NextOrder(long dueMs)
    {
        var gun = NextCharging(dueMs);
        if (gun is null) return null;
        if (orders++ % 10 != 9)
        {
            Order(gun, dueMs);
            return new DemoRecord(ScheduleTopics.CarOrder, gun.Station.Id, Timestamp(gun.Station, dueMs), payloads.Take(), gun.Station.SingleEvent);
        }

        // A gateway sends several orders as a list. A station may appear in it with more than one gun.
        var events = new List<ExpectedEvent>();
        var count = 2 + random.Next(options.StationsPerList - 1);
        payloads.BeginList(null);
        var index = 0;
        for (; index < count && gun is not null; index++)
        {
            Order(gun, dueMs);
            var id = gun.Station.Id;
            if (!events.Exists(expected => expected.Station == id)) events.Add(new ExpectedEvent(id, index));
            gun = NextCharging(dueMs);
        }

        payloads.EndList(null);
        return new DemoRecord(ScheduleTopics.CarOrder, null, dueMs, payloads.Take(), new Expectation { Events = events });
    }

    private SimulatedGun? NextCharging(long nowMs)
    {
        SimulatedGun? idle = null;
        for (var tried = 0; tried < guns.Length; tried++)
        {
            var gun = guns[gunCursor];
            gunCursor = (gunCursor + 1) % guns.Length;
            if (!gun.Station.IsActiveAt(nowMs)) continue;
            if (gun.Session is null && nowMs >= gun.NextArrivalMs) Connect(gun, nowMs, mustLast: false);
            if (gun.Session is not null) return gun;
            idle ??= gun;
        }

        // If no gun is charging, a car arrives, so that the fleet always has an order to send.
        if (idle is not null) Connect(idle, nowMs, mustLast: false);
        return idle;
    }

    private void Order(SimulatedGun gun, long nowMs)
    {
        var session = gun.Session!;
        var soc = session.SocAt(nowMs);
        var ended = soc >= session.TargetSoc;
        payloads.Order(gun, session, soc, ended, nowMs);
        if (!ended) return;
        gun.Session = null;
        ScheduleArrival(gun, nowMs);
    }

    private void Connect(SimulatedGun gun, long startMs, bool mustLast)
    {
        var serial = string.Create(CultureInfo.InvariantCulture,
            $"{gun.Station.LocalTime(startMs):yyyyMMddHHmmss}{gun.Station.Index:00000}{gun.Number}{sessions++:000000}");
        var battery = 40 + 5 * random.Next(13);
        var begin = 10 + random.Next(45);
        // A car that must stay for the whole demo charges slowly from a low state of charge.
        gun.Session = mustLast
            ? new ChargingSession(serial, startMs, 10, 100, 100, 30)
            : new ChargingSession(serial, startMs, begin, Math.Min(100, begin + 25 + random.Next(40)), battery,
                gun.RatedKw * (0.5 + 0.5 * random.NextDouble()));
    }

    // The busier the hour, the sooner the next car arrives.
    private void ScheduleArrival(SimulatedGun gun, long nowMs)
    {
        var meanMs = 20 * 60_000 / Math.Max(0.05, gun.Station.TypicalLoad(nowMs));
        gun.NextArrivalMs = nowMs + (long)(-Math.Log(1 - random.NextDouble()) * meanMs);
    }
}
