using System.Globalization;
using System.Text;
using System.Text.Json;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Records.Binary;
using static Analytics.Actors.Simulation.TelemetryPipeline;

namespace Analytics.Actors.Simulation;

/// <summary>One measurement of a gun or device. A glitch reports a counter reading that is too low.</summary>
internal sealed record Measurement(string Owner, string Gun, long TimeMs, double Kwh, double Kw, double Cost, long UntilMs, bool IsCharging, bool IsGlitch);

/// <summary>A record that carries a measurement. A repeated measurement has several deliveries.</summary>
internal sealed record Delivery(Measurement Sample, int Partition, long Offset, long ProducedMs);

/// <summary>
/// Generates raw telemetry whose correct result is known by construction. Event time runs faster than virtual time, so a run covers 20 periods.
/// Records are delayed and repeated. <see cref="Finish"/> closes the last periods of every station.
/// </summary>
internal sealed class TelemetryWorkload(World world, SimulatedLog log, int partitions, bool isTransactional)
{
    /// <summary>The start of the first period.</summary>
    public const long FirstMs = (World.StartMs / PeriodMs - 40) * PeriodMs;

    /// <summary>The end of the last period that a run closes.</summary>
    public const long LastMs = FirstMs + 30 * PeriodMs;

    public const string FaultyCharger = "C3";

    private const int SpanMs = 20 * (int)PeriodMs, DelayMaxMs = 90_000, Speed = 70;

    private static readonly string[] Meters = ["S1", "S2"], Sites = ["S1", "S3", "S4"], Devices = ["D1", "D2", "D3"], Chargers = ["C1", "C2"];

    private int copies;

    public IReadOnlyList<TopicPartition> Sources { get; } =
    [
        .. from topic in (string[])[Telemetry, Frames] from partition in Enumerable.Range(0, partitions) select new TopicPartition(topic, partition),
        new(Registry, 0), new(Registry, 1),
    ];

    /// <summary>The samples of stations, in the order of their records.</summary>
    public List<Delivery> StationSamples { get; } = [];

    public List<Delivery> DeviceSamples { get; } = [];

    /// <summary>When each record was written, with its Kafka timestamp.</summary>
    public List<(long AtMs, long TimestampMs)> Produced { get; } = [];

    /// <summary>The register readings of each OCPP transaction, in time order.</summary>
    public List<List<Measurement>> Transactions { get; } = [];

    /// <summary>The station of each record that changes two of its windows, by the record's name.</summary>
    public Dictionary<string, string> Events { get; } = [];

    /// <summary>The device of each record that must find its station in a lookup, by the record's name.</summary>
    public Dictionary<string, string> TicketDevices { get; } = [];

    /// <summary>Every entry that a lookup has ever had.</summary>
    public HashSet<(string Device, string Site)> Entries { get; } = [];

    /// <summary>The devices that move or lose their entry.</summary>
    public HashSet<string> LeavingDevices { get; } = [];

    public void Plan()
    {
        foreach (var station in Meters)
            foreach (var gun in (string[])["1", "2"]) PlanSamples(station, gun, "meter", StationSamples);
        foreach (var device in Devices)
        {
            PlanSamples(device, device, "device", DeviceSamples);
            PlanEntries(device);
        }

        foreach (var charger in Chargers) PlanCharger(charger, isVersion2: charger == Chargers[0]);
        PlanFaultyCharger();
        for (var number = 0; number < 10; number++)
        {
            // The device D0 never gets an entry.
            var (station, device) = (Pick(Meters), world.Chance(0.2) ? "D0" : Pick(Devices));
            var (happened, ticket) = ($"event{number}", $"ticket{number}");
            (Events[happened], TicketDevices[ticket]) = (station, device);
            At(world.Between(0, SpanMs), ms => Append(Telemetry, station, new { kind = "event", name = happened }, ms));
            At(world.Between(0, SpanMs), ms => Append(Telemetry, device, new { kind = "ticket", name = ticket }, ms));
        }

        foreach (var site in Sites)
            At(0, ms => Append(Registry, "K" + site, new { site, devices = new[] { "K" + site }, chargers = new[] { "K" + site } }, ms));
    }

    /// <summary>Sends every station a sample just after <see cref="LastMs"/>. Its last call then shows all earlier samples.</summary>
    public void Finish()
    {
        const long TimeMs = LastMs + 1;
        foreach (var station in Meters) Send(new Measurement(station, "9", TimeMs, 0, 0, 0, TimeMs, false, false), "meter", StationSamples, TimeMs);
        foreach (var site in Sites) Append(Telemetry, "K" + site, new { kind = "device", gunNo = "K" + site, t = TimeMs, kwh = 0 }, TimeMs);
        foreach (var charger in Chargers.Append(FaultyCharger).Concat(Sites.Select(site => "K" + site)))
            Append(Frames, charger, Call("last", "MeterValues", new { connectorId = 9, meterValue = MeterValue(TimeMs, "0") }), TimeMs);
    }

    private void PlanSamples(string owner, string gun, string kind, List<Delivery> sent)
    {
        var (kwh, mayGlitch) = (1_000.0, false);
        for (var offsetMs = world.Between(1, 60_000); offsetMs < SpanMs; offsetMs += world.Between(5_000, 110_000))
        {
            // A sample on a boundary closes its period only together with the other guns, which the checker does not model.
            var timeMs = (FirstMs + offsetMs) | 1;
            // A station's next sample undoes the glitch. A device's next sample could become a dead letter.
            var isGlitch = kind == "meter" && mayGlitch && offsetMs < SpanMs - 120_000 && world.Chance(0.1);
            kwh += world.Between(0, 2_000) / 1_000.0;
            var sample = new Measurement(
                owner, gun, timeMs, kwh, world.Between(0, 150), world.Between(1, 100), timeMs + world.Between(1, 5_000), world.Chance(0.5), isGlitch);
            mayGlitch = !isGlitch;
            Deliver(offsetMs, ms => Send(sample, kind, sent, ms));
        }
    }

    private void Send(Measurement sample, string kind, List<Delivery> sent, long timestampMs)
    {
        var value = new
        {
            kind, stationId = sample.Owner, gunNo = sample.Gun, t = sample.TimeMs, kwh = sample.IsGlitch ? 900 : sample.Kwh, kw = sample.Kw,
            cost = sample.Cost, until = sample.UntilMs, status = sample.IsCharging ? "Charging" : "Available", copy = ++copies,
        };
        var (partition, offset) = Append(Telemetry, sample.Owner, value, timestampMs);
        sent.Add(new Delivery(sample, partition, offset, world.NowMs));
    }

    // The entry may come after the first records. Its key is the device itself, or the name of a list.
    private void PlanEntries(string device)
    {
        var key = world.Chance(0.5) ? device : "list-" + device;
        for (var offsetMs = world.Between(0, 240_000); offsetMs < SpanMs; offsetMs += world.Between(20_000, 500_000))
        {
            var site = world.Chance(0.25) ? null : Pick(Sites);
            if (site is not null) Entries.Add((device, site));
            if (site is null || Entries.Count(entry => entry.Device == device) > 1) LeavingDevices.Add(device);
            At(offsetMs, ms => Append(Registry, key, site is null ? null : new { site, devices = new[] { device } }, ms));
        }
    }

    private void PlanCharger(string charger, bool isVersion2)
    {
        for (var offsetMs = world.Between(0, 240_000); offsetMs < SpanMs; offsetMs += world.Between(100_000, 700_000))
        {
            var site = Pick(Sites);
            Entries.Add((charger, site));
            At(offsetMs, ms => Append(Registry, charger, new { site, chargers = new[] { charger } }, ms));
        }

        var (wh, nextMs) = (50_000L, world.Between(0, 60_000));
        for (var id = 1; id <= 2; id++)
        {
            List<Measurement> readings = [];
            Transactions.Add(readings);
            for (var step = 0; step <= 6; step++, nextMs += world.Between(40_000, 70_000))
            {
                // The register also jumps between two transactions, which is not energy.
                wh += world.Between(100, 2_000);
                readings.Add(new Measurement(charger, "1", FirstMs + nextMs, wh / 1_000.0, 0, 0, 0, true, false));
                foreach (var frame in FramesOf(isVersion2, id, step, FirstMs + nextMs, wh)) Deliver(nextMs, ms => Append(Frames, charger, frame, ms));
            }

            nextMs += 60_000;
        }
    }

    // The charger's clock is an hour ahead, and the last messages wait in its offline queue. It starts at 0 instead of its register, sends one
    // reading of 0, and then uses a foreign transaction id.
    private void PlanFaultyCharger()
    {
        const long AheadMs = 3_600_000;
        At(0, ms => Append(Registry, FaultyCharger, new { site = Sites[0], chargers = new[] { FaultyCharger } }, ms));
        List<Measurement> readings = [];
        Transactions.Add(readings);
        var (wh, nextMs) = (900_000L, world.Between(1, 60) * 1_000);
        for (var step = 0; step <= 6; step++, nextMs += world.Between(60, 100) * 1_000)
        {
            wh += step > 1 ? world.Between(100, 2_000) : 0;
            if (step != 3) readings.Add(new Measurement(FaultyCharger, "1", FirstMs + nextMs, wh / 1_000.0, 0, 0, 0, true, false));
            foreach (var frame in FramesOf(false, step < 4 ? 1 : 77, step, FirstMs + nextMs + AheadMs, step is 0 or 3 ? 0 : wh))
                At(step < 5 ? nextMs : SpanMs - 10_000 + 1_000 * step, ms => Append(Frames, FaultyCharger, frame, ms));
        }
    }

    private static IEnumerable<object> FramesOf(bool isVersion2, int id, int step, long timeMs, long wh)
    {
        var (message, timestamp) = ($"{id}-{step}", Iso(timeMs));
        if (isVersion2)
        {
            var payload = new Dictionary<string, object>
            {
                ["eventType"] = step == 0 ? "Started" : step == 6 ? "Ended" : "Updated", ["timestamp"] = timestamp, ["seqNo"] = step,
                ["transactionInfo"] = new { transactionId = $"T{id}" }, ["meterValue"] = MeterValue(timeMs, wh),
            };
            if (step == 0) payload["evse"] = new { id = 1 };
            return [Call(message, "TransactionEvent", payload)];
        }

        object[] result = [3, message, new { transactionId = id, idTagInfo = new { status = "Accepted" } }];
        var meterValue = MeterValue(timeMs, wh.ToString(CultureInfo.InvariantCulture));
        return step switch
        {
            0 => [Call(message, "StartTransaction", new { connectorId = 1, idTag = "card", meterStart = wh, timestamp }), result],
            6 => [Call(message, "StopTransaction", new { transactionId = id, meterStop = wh, timestamp })],
            _ => [Call(message, "MeterValues", new { connectorId = 1, transactionId = id, meterValue })],
        };
    }

    private static object Call(string id, string action, object payload) => new object[] { 2, id, action, payload };

    private static object[] MeterValue(long timeMs, object value) => [new { timestamp = Iso(timeMs), sampledValue = new[] { new { value } } }];

    private static string Iso(long ms) => DateTime.UnixEpoch.AddMilliseconds(ms).ToString("yyyy-MM-dd'T'HH:mm:ss.fff'Z'", CultureInfo.InvariantCulture);

    private string Pick(string[] names) => names[world.Random.Next(names.Length)];

    private void Deliver(long offsetMs, Action<long> send)
    {
        At(offsetMs + (world.Chance(0.3) ? world.Between(0, DelayMaxMs) : 0), send);
        if (world.Chance(0.15)) At(offsetMs + world.Between(0, DelayMaxMs), send);
    }

    private void At(long offsetMs, Action<long> send) => world.After(offsetMs / Speed, () => send(FirstMs + offsetMs));

    private (int Partition, long Offset) Append(string topic, string key, object? value, long timestampMs)
    {
        var partition = new TopicPartition(topic, Murmur2.Partition(key, topic == Registry ? 2 : partitions));
        byte[] bytes = value is null ? [] : JsonSerializer.SerializeToUtf8Bytes(value);
        Produced.Add((world.NowMs, timestampMs));
        world.Log(() => $"{partition} {log.End(partition)} at {timestampMs}: {key} {Encoding.UTF8.GetString(bytes)}");
        return (partition.Partition, log.Append(partition, timestampMs, Encoding.UTF8.GetBytes(key), bytes, null, isTransactional, isEmpty: value is null));
    }
}
