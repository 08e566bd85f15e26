using System.Globalization;
using Analytics.Actors.Core.Protocol;
using static System.FormattableString;

namespace Analytics.Actors.Simulation;

/// <summary>An OCPP frame with the time at which it is produced, and its Kafka timestamp.</summary>
internal sealed record FleetRecord(string Charger, long ProducedMs, long TimestampMs, string Frame);

/// <summary>
/// Generates the OCPP 1.6 and 2 messages of a fleet with planted faults, silences, attempts and one outage of the backend. The right timelines and attempts are
/// known by construction. All lengths are multiples of the heartbeat interval, so the model fits any time scale.
/// </summary>
internal sealed class PlantedFleet
{
    // These chargers never fall silent, so that the source is silent only in the planted outage.
    private const int SteadyChargers = 3;

    private static readonly string[] Guns = ["1", "2"];

    private readonly Random random;
    private readonly bool queuesOften;
    private readonly long heartbeatMs, outageMs, outageEndMs;
    private readonly List<FleetRecord> records = [];
    private readonly List<(long FromMs, long UntilMs)> silences = [];

    // The stops of queued transactions after which the gun has sent no status.
    private readonly List<(string Gun, int Attempt, long StopMs)> queuedStops = [];
    private string charger = "";
    private bool isVersion2;
    private int messages, registerWh;

    /// <param name="beats">The length of the run in heartbeat intervals. It must be at least 30.</param>
    public PlantedFleet(Random random, long startMs, long heartbeatMs, int beats, int chargers, bool queuesOften = false)
    {
        this.queuesOften = queuesOften;
        this.random = random;
        this.heartbeatMs = heartbeatMs;
        EndMs = startMs + beats * heartbeatMs;
        outageMs = startMs + Beats(8, beats - 16);
        outageEndMs = outageMs + Beats(4, 7);
        for (var number = 0; number < chargers; number++) PlanCharger(number, startMs + Beats(0, 1));
        Records = [.. records.OrderBy(record => record.ProducedMs)];
    }

    public long EndMs { get; }

    public long HeartbeatMs => heartbeatMs;

    /// <summary>In the order of production. Some are repeated at once, and some are published again later with their original timestamps.</summary>
    public IReadOnlyList<FleetRecord> Records { get; }

    public Dictionary<(string Charger, string Gun), List<(long StartMs, Availability State)>> Timelines { get; } = [];

    public Dictionary<(string Charger, string Gun), List<(long StartMs, AttemptFailure Failure)>> Attempts { get; } = [];

    /// <summary>Returns why a timeline is wrong, or null. Each change may be off by one heartbeat interval.</summary>
    public string? CheckTimeline(string id, string gun, IEnumerable<GunInterval> intervals)
    {
        var expected = Timelines[(id, gun)];
        // A gun is unknown until its first status, and again after the last record.
        var actual = intervals.SkipWhile(interval => interval.State == Availability.Unknown).Where(interval => interval.StartMs < EndMs - heartbeatMs).ToList();
        return actual.Count == expected.Count && actual.Zip(expected).All(pair => IsNear(pair.First, pair.Second)) ? null
            : $"{id}/{gun} is {Describe(actual.Select(interval => (interval.StartMs, interval.State)))}, planted was {Describe(expected)}";
    }

    /// <summary>Returns an outage that was not planted, or null. The timeline may be incomplete.</summary>
    public string? FindFalseOutage(string id, string gun, IEnumerable<GunInterval> intervals) =>
        intervals.FirstOrDefault(interval => interval.State == Availability.Offline && !Timelines[(id, gun)].Exists(planted => IsNear(interval, planted)))
            is { } found ? $"{id}/{gun} was offline from {found.StartMs}, planted was {Describe(Timelines[(id, gun)])}" : null;

    /// <summary>Returns why the attempts of a gun are wrong, or null.</summary>
    public string? CheckAttempts(string id, string gun, IEnumerable<ChargeAttempt> attempts, GunAttempts counts)
    {
        var expected = Attempts[(id, gun)];
        var actual = attempts.Select(attempt => (attempt.StartMs, attempt.Failure)).ToList();
        if (!actual.SequenceEqual(expected)) return $"{id}/{gun} has the attempts {Describe(actual)}, planted were {Describe(expected)}";
        var isCounted = counts.Attempts.Sum() == expected.Count && counts.Failed.Sum() == expected.Count(attempt => attempt.Failure != AttemptFailure.None);
        return isCounted ? null : $"{id}/{gun} counts {counts.Attempts} attempts and {counts.Failed} failures, planted were {Describe(expected)}";
    }

    private static string Describe<T>(IEnumerable<(long StartMs, T Value)> items) => string.Join(", ", items.Select(item => $"{item.Value} at {item.StartMs}"));

    private bool IsNear(GunInterval interval, (long StartMs, Availability State) planted) =>
        interval.State == planted.State && Math.Abs(interval.StartMs - planted.StartMs) <= heartbeatMs;

    private long Beats(double from, double to) => (long)((from + random.NextDouble() * (to - from)) * heartbeatMs);

    private void PlanCharger(int number, long firstMs)
    {
        charger = $"C{number}";
        isVersion2 = number % 2 == 1;
        registerWh = 100_000;
        silences.Clear();
        queuedStops.Clear();
        silences.Add((outageMs, outageEndMs));
        if (random.Next(2) == 0) Call(firstMs, "BootNotification", "", Invariant($"'status':'Accepted','interval':{heartbeatMs / 1_000},{Time("currentTime", firstMs)}"));
        foreach (var gun in Guns)
        {
            Timelines[(charger, gun)] = [];
            Attempts[(charger, gun)] = [];
            Status(firstMs, gun, "Available", Availability.Available);
        }

        PlanIncidents(firstMs + 4 * heartbeatMs, outageMs - 2 * heartbeatMs, number >= SteadyChargers);
        var diesInOutage = number >= SteadyChargers && random.Next(3) == 0;
        var backMs = outageEndMs + Beats(5, 6);
        SetAll(outageMs, Availability.Unknown);
        SetAll(outageEndMs, diesInOutage ? Availability.Offline : Availability.Available);
        if (diesInOutage) Reconnect(outageMs, backMs);
        PlanIncidents(diesInOutage ? backMs + heartbeatMs : outageEndMs + 2 * heartbeatMs, EndMs - 2 * heartbeatMs, number >= SteadyChargers);
        for (var timeMs = firstMs; timeMs < EndMs; timeMs += heartbeatMs)
        {
            // One lost heartbeat is no outage.
            var isLost = (timeMs - firstMs) / heartbeatMs == 5 && number == SteadyChargers - 1 && outageMs - timeMs > 2 * heartbeatMs;
            if (!isLost && !silences.Exists(silence => timeMs >= silence.FromMs && timeMs < silence.UntilMs)) Heartbeat(timeMs);
        }
    }

    private void PlanIncidents(long fromMs, long untilMs, bool mayFallSilent)
    {
        for (var startMs = fromMs + Beats(0, 2); ; startMs += Beats(0.1, 2))
        {
            var kind = mayFallSilent && queuesOften ? 9 : random.Next(mayFallSilent ? 10 : 7);
            var endMs = startMs + (kind >= 7 ? Beats(4, 7) : Beats(0.5, 3));
            if (endMs > untilMs) return;
            PlanIncident(kind, Guns[random.Next(Guns.Length)], startMs, endMs);
            startMs = endMs;
        }
    }

    private void PlanIncident(int kind, string gun, long startMs, long endMs)
    {
        var (firstMs, secondMs) = (startMs + (endMs - startMs) / 3, startMs + 2 * (endMs - startMs) / 3);
        if (kind >= 7)
        {
            // The last message precedes the silence directly, so that the previous incident keeps its end.
            Heartbeat(startMs);
            SetAll(startMs, Availability.Offline);
            if (kind == 9) Queue(gun, firstMs, secondMs, endMs);
            Reconnect(startMs, endMs);
            return;
        }

        if (kind < 2)
        {
            var (target, isFault) = (kind == 0 ? gun : "0", random.Next(2) == 0);
            Status(startMs, target, isFault ? "Faulted" : "Unavailable", isFault ? Availability.Faulted : Availability.Unavailable);
            Status(endMs, target, "Available", Availability.Available);
            return;
        }

        var failure = (AttemptFailure)(kind - 2);
        Attempts[(charger, gun)].Add((startMs, failure));
        Status(startMs, gun, isVersion2 ? "Occupied" : "Preparing", Availability.Occupied);
        var info = $"'{(isVersion2 ? "idTokenInfo" : "idTagInfo")}':{{'status':'{(failure == AttemptFailure.NotAuthorized ? "Blocked" : "Accepted")}'}}";
        Call(startMs + 10, "Authorize", isVersion2 ? "'idToken':{'idToken':'CARD','type':'ISO14443'}" : "'idTag':'CARD'", info);
        if (failure is not (AttemptFailure.NotAuthorized or AttemptFailure.NoTransaction)) Charge(gun, firstMs, secondMs, failure == AttemptFailure.NoEnergy ? 20 : 900);
        if (failure == AttemptFailure.Fault) Status(secondMs + 10, gun, "Faulted", Availability.Faulted);
        Status(endMs, gun, "Available", Availability.Available);
    }

    private void Queue(string gun, long startMs, long stopMs, long sentMs)
    {
        Timelines[(charger, gun)].AddRange([(startMs, Availability.Occupied), (stopMs, Availability.Offline)]);
        queuedStops.Add((gun, Attempts[(charger, gun)].Count, stopMs));
        Attempts[(charger, gun)].Add((startMs, AttemptFailure.None));
        Charge(gun, startMs, stopMs, (int)((stopMs - startMs) / 500), sentMs);
    }

    private void Reconnect(long fromMs, long timeMs)
    {
        silences.Add((fromMs, timeMs));
        Heartbeat(timeMs);
        SetAll(timeMs, Availability.Available);
    }

    private void Charge(string gun, long startMs, long stopMs, int wh, long? sentMs = null)
    {
        var id = messages + 1;
        var (fromWh, untilWh) = (registerWh, registerWh += Math.Max(wh, sentMs is null ? 0 : 200));
        if (isVersion2)
        {
            Call(sentMs ?? startMs, "TransactionEvent", Event("Started", startMs, fromWh));
            Call(sentMs + 1 ?? stopMs, "TransactionEvent", Event("Ended", stopMs, untilWh));
            return;
        }

        Call(sentMs ?? startMs, "StartTransaction", Invariant($"'connectorId':{gun},'idTag':'CARD','meterStart':{fromWh},{Time("timestamp", startMs)}"),
            Invariant($"'transactionId':{id},'idTagInfo':{{'status':'Accepted'}}"));
        Call(sentMs + 1 ?? stopMs, "StopTransaction", Invariant($"'transactionId':{id},'meterStop':{untilWh},{Time("timestamp", stopMs)}"));

        string Event(string type, long timeMs, int readingWh) =>
            Invariant($"'eventType':'{type}',{Time("timestamp", timeMs)},'transactionInfo':{{'transactionId':'t{id}'}},'evse':{{'id':{gun},'connectorId':1}},")
            + Invariant($"'meterValue':[{{{Time("timestamp", timeMs)},'sampledValue':[{{'value':{readingWh}}}]}}]");
    }

    private void Status(long timeMs, string gun, string status, Availability state)
    {
        if (gun == "0") SetAll(timeMs, state);
        else Timelines[(charger, gun)].Add((timeMs, state));
        if (state == Availability.Faulted) FailQueued(timeMs, gun);
        else queuedStops.RemoveAll(stop => stop.Gun == gun);
        var time = Time("timestamp", timeMs);
        if (!isVersion2) Call(timeMs, "StatusNotification", $"'connectorId':{gun},'status':'{status}','errorCode':'NoError',{time}");
        else if (random.Next(2) == 0 && gun != "0") Call(timeMs, "StatusNotification", $"'evseId':{gun},'connectorId':1,'connectorStatus':'{status}',{time}");
        else Call(timeMs, "NotifyEvent", $"{Time("generatedAt", timeMs)},'eventData':[{{{time},'trigger':'Delta','actualValue':'{status}',"
            + $"'component':{(gun == "0" ? "{'name':'ChargingStation'}" : $"{{'name':'Connector','evse':{{'id':{gun},'connectorId':1}}}}")},"
            + "'variable':{'name':'AvailabilityState'}}]");
    }

    // A fault within a minute of the stop fails the attempt, unless the gun was free in between. This minute does not scale with the heartbeat.
    private void FailQueued(long faultMs, string faultedGun)
    {
        foreach (var (gun, index, stopMs) in queuedStops)
        {
            var attempts = Attempts[(charger, gun)];
            if ((faultedGun == "0" || faultedGun == gun) && faultMs - stopMs <= 60_000) attempts[index] = (attempts[index].StartMs, AttemptFailure.Fault);
        }
    }

    private void SetAll(long timeMs, Availability state)
    {
        foreach (var gun in Guns) Timelines[(charger, gun)].Add((timeMs, state));
    }

    private void Heartbeat(long timeMs) => Call(timeMs, "Heartbeat", "", Time("currentTime", timeMs));

    private void Call(long timeMs, string action, string fields, string result = "")
    {
        var id = Invariant($"m{++messages}");
        foreach (var text in (string[])[$"[2,'{id}','{action}',{{{fields}}}]", $"[3,'{id}',{{{result}}}]"])
        {
            var record = new FleetRecord(charger, timeMs, timeMs, text.Replace('\'', '"'));
            records.Add(record);
            if (random.Next(10) == 0) records.Add(record);
            if (random.Next(20) == 0) records.Add(record with { ProducedMs = Math.Min(EndMs, timeMs + Beats(0, 10)) });
        }
    }

    private static string Time(string name, long timeMs) =>
        $"'{name}':'{DateTime.UnixEpoch.AddTicks(timeMs * TimeSpan.TicksPerMillisecond).ToString("O", CultureInfo.InvariantCulture)}'";
}
