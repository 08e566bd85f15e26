using System.Text.Json.Nodes;

namespace Analytics.Actors.Workshop.Replay;

/// <summary>
/// Evaluates how quickly SOH_model detects wear and how often it raises false alarms. Wear is injected into real sessions at random guns
/// and days.
/// </summary>
/// <remarks><list type="bullet"> <item>The sessions are those of Boulder's chargers after <see cref="From"/>. The module's constants were
/// tuned on the earlier sessions. The chargers of one owner form the guns of one station. Each charger serves about one car per day, so
/// time runs <see cref="Pace"/> times faster to match the utilisation of fast chargers. A session keeps its energy, with a shorter duration
/// and a proportionally higher power.</item> <item>A worn gun is limited to its usual power (the 90th percentile of the preceding 30 days)
/// minus a fraction. The fraction grows to the injected loss within a week.</item> <item>Error rates are ASSUMED, because no published data
/// contains errors. A healthy gun has one error per 120 sessions, about one per month. An intermittently failing gun has errors in the
/// injected fraction of its sessions. Each gun is modelled as a separate host.</item> </list></remarks>
internal static class HealthEvaluation
{
    public const string ModuleName = "SOH_model";

    private const int Pace = 4, Plants = 40, PushHours = 6, DaysBefore = 30, DaysOfWear = 7, DaysToFind = 5;
    private const double HealthyErrors = 1 / 120.0, Weak = 0.88;

    private static readonly DateTime From = new(2019, 9, 1);
    private static readonly double[] Losses = [0.1, 0.2, 0.3], Failures = [0.2, 0.4];

    // The baselines compare the last 5 days with the preceding 30 days.
    private static readonly Func<IEnumerable<double>, double>[] Simple = [Enumerable.Max, Enumerable.Average];

    private static readonly string[] Methods =
        [ModuleName, "best hour of 5 days below 0.88 of before", "mean of 5 days below 0.88 of before", "three errors in a week"];

    public static async Task<StudyTable> RunAsync(StudyRequest request, CancellationToken cancellation)
    {
        var stations = Read(request.Data);
        await using var module = new StudiedModule(request.Pipeline, ModuleName);
        var random = new Random(1);
        var alarms = new double[Methods.Length];
        var gunDays = 0.0;
        var memories = new Dictionary<Station, List<JsonObject>>();
        foreach (var station in stations)
        {
            var results = memories[station] = [];
            var gunsFound = new HashSet<(int Method, int Gun)>();
            await PlayAsync(module, station, station.Peaks, 0, station.Pushes, null, cancellation, (push, result) =>
            {
                results.Add(result);
                for (var gun = 0; gun < station.Guns.Count; gun++)
                {
                    if (result["guns"]![gun]!["health"] is null) continue;
                    gunDays += PushHours / 24.0;
                    for (var method = 0; method <= Simple.Length; method++)
                    {
                        if (!IsFound(method, station.Peaks[gun], gun, push, result)) gunsFound.Remove((method, gun));
                        else if (gunsFound.Add((method, gun))) alarms[method]++;
                    }
                }

                request.Done(0.3 * push / station.Pushes);
                return false;
            }).ConfigureAwait(false);
            foreach (var gun in station.Guns)
            {
                var (ofModule, ofThree) = await ErrorsAsync(module, gun, 0, HealthyErrors, random.Next(), cancellation)
                    .ConfigureAwait(false);
                alarms[0] += ofModule.Count;
                alarms[3] += ofThree.Count;
            }
        }

        // One row per method, and one column per degree of wear.
        var found = Methods.Select(_ => new List<double>()).ToArray();
        var daysToFind = new List<double>();
        foreach (var loss in Losses)
        {
            var days = await Task.WhenAll(
                Enumerable.Range(0, Plants).Select(_ => PlantAsync(module, memories, loss, new Random(random.Next()), cancellation)))
                .ConfigureAwait(false);
            for (var method = 0; method <= Simple.Length; method++)
                found[method].Add(days.Average(day => day[method] <= DaysOfWear + DaysToFind ? 1.0 : 0));
            found[3].Add(double.NaN);
            daysToFind.Add(days.Select(day => day[0]).Order().ElementAt(Plants / 2));
            request.Done(0.3 + (0.2 * daysToFind.Count));
        }

        foreach (var failures in Failures)
        {
            var guns = stations.SelectMany(station => station.Guns).Where(gun => gun.Charges.Count > 200).ToList();
            var days = await Task.WhenAll(Enumerable.Range(0, Plants).Select(async _ =>
            {
                var gun = guns[random.Next(guns.Count)];
                var from = gun.Charges[random.Next(100, gun.Charges.Count - 60)].At;
                var (ofModule, ofThree) = await ErrorsAsync(module, gun, from, failures, random.Next(), cancellation).ConfigureAwait(false);
                return (Module: First(ofModule) - (from / 24), Three: First(ofThree) - (from / 24));
            })).ConfigureAwait(false);
            found[0].Add(days.Average(day => day.Module <= DaysToFind ? 1.0 : 0));
            found[3].Add(days.Average(day => day.Three <= DaysToFind ? 1.0 : 0));
            for (var method = 1; method <= Simple.Length; method++) found[method].Add(double.NaN);
        }

        return new StudyTable(
            ModuleName, $"""
                Wear injected into real sessions of {stations.Sum(station => station.Guns.Count)} guns, {gunDays / 30:0} gun-months in total.
                alarms: false alarms per 100 connectors per month.
                lost: detection rate for connectors that lose this share of their power in a week, within {DaysToFind} days after that week.
                For a loss of {Losses[1]:0%}, the median time to detection is {daysToFind[1]:0.0} days from the start of the week.
                fail: detection rate within {DaysToFind} days for connectors with errors in this share of their sessions.
                """,
            ["alarms", .. Losses.Select(loss => $"{loss:0%} lost"), .. Failures.Select(share => $"{share:0%} fail")],
            [.. Methods.Select((method, index) => new StudyRow(method, [alarms[index] / gunDays * 3000, .. found[index]]))], []);
    }

    private static double First(List<double> days) => days.Count > 0 ? days[0] : double.PositiveInfinity;

    private static bool IsFound(int method, double[] peaks, int gun, int push, JsonObject result)
    {
        if (method == 0) return (double?)result["guns"]![gun]!["health"] < 1;
        var last = Charged(peaks, push - 20, push);
        var before = Charged(peaks, push - 20 - (DaysBefore * 4), push - 20);
        return last.Count >= 5 && before.Count >= 20 && Simple[method - 1](last) < Weak * Simple[method - 1](before);
    }

    // Returns the peak power of each six-hour period in which the gun charged.
    private static List<double> Charged(double[] peaks, int from, int until) =>
        [.. peaks.Chunk(PushHours).Take(Math.Max(0, until)).Skip(Math.Max(0, from)).Select(Enumerable.Max).Where(peak => peak > 0)];

    /// <summary>Injects a power loss into a random gun and returns the days until each method detects it.</summary>
    private static async Task<double[]> PlantAsync(
        StudiedModule module, Dictionary<Station, List<JsonObject>> memories, double loss, Random random, CancellationToken cancellation)
    {
        while (true)
        {
            var (station, results) = memories.ElementAt(random.Next(memories.Count));
            var gun = random.Next(station.Guns.Count);
            var begin = random.Next(DaysBefore * 4, station.Pushes - ((DaysOfWear + DaysToFind) * 4));
            var known = Charged(station.Peaks[gun], begin - (DaysBefore * 4), begin).Order().ToList();
            var meanwhile = Charged(station.Peaks[gun], begin, begin + ((DaysOfWear + DaysToFind) * 4));
            // Skip guns that rarely charge before or during the wear, and guns that are already flagged.
            if (known.Count < 50 || meanwhile.Count < 20 || (double?)results[begin - 1]["guns"]![gun]!["health"] is not 1) continue;
            var usual = known[known.Count * 9 / 10];
            var from = begin * PushHours;
            double[][] peaks = [.. station.Peaks];
            double Left(double hour) => 1 - (loss * Math.Clamp((hour - from) / (24 * DaysOfWear), 0, 1));
            peaks[gun] = station.Guns[gun].PeaksOf(
                station.Pushes * PushHours, charge => charge.At < from ? charge.Kw : Math.Min(charge.Kw, usual * Left(charge.At)));
            var days = Enumerable.Repeat(double.PositiveInfinity, Simple.Length + 1).ToArray();
            await PlayAsync(module, station, peaks, begin, begin + ((DaysOfWear + DaysToFind) * 4), results[begin - 1], cancellation, (push, result) =>
            {
                for (var method = 0; method < days.Length; method++)
                    if (double.IsInfinity(days[method]) && IsFound(method, peaks[gun], gun, push, result))
                        days[method] = (push - begin) * PushHours / 24.0;
                return days.All(double.IsFinite);
            }).ConfigureAwait(false);
            return days;
        }
    }

    /// <summary>Calls the module every six hours, each time with the previous call's result.</summary>
    /// <param name="onResult">Receives the push and its result, and returns true to stop.</param>
    private static async Task PlayAsync(
        StudiedModule module, Station station, double[][] peaks, int from, int until, JsonObject? last, CancellationToken cancellation,
        Func<int, JsonObject, bool> onResult)
    {
        for (var push = from + 1; push < until; push++)
        {
            var hours = Enumerable.Range((push - 1) * PushHours, PushHours + 1).ToList();
            last = await CallAsync(module, last, hours[^1], new JsonObject
            {
                ["gunNo"] = new JsonArray([.. station.Guns.Select(gun => (JsonNode)gun.Name)]),
                ["sendTime"] = new JsonArray([.. hours.Select(hour => (JsonNode)StudiedModule.TimeText(From.AddHours(hour)))]),
                ["outputPowerPerGunMax"] = new JsonArray(
                    [.. hours.Select(hour => (JsonNode)new JsonArray([.. peaks.Select(gun => (JsonNode)gun[hour])]))]),
            }, cancellation).ConfigureAwait(false);
            if (onResult(push, last)) return;
        }
    }

    /// <summary>
    /// Returns the days on which a new alarm for too many errors starts, for the module and for the rule of three errors in a week.
    /// </summary>
    private static async Task<(List<double> Module, List<double> Three)> ErrorsAsync(
        StudiedModule module, Gun gun, double from, double share, int seed, CancellationToken cancellation)
    {
        var random = new Random(seed);
        var ofModule = new List<double>();
        var ofThree = new List<double>();
        var wasFound = false;
        var wasThree = false;
        var errors = gun.Charges.Where(charge => random.NextDouble() < (charge.At < from ? HealthyErrors : share))
            .Select(charge => charge.At).ToList();
        JsonObject? last = null;
        for (var index = 0; index < errors.Count; index++)
        {
            last = await CallAsync(module, last, errors[index], new JsonObject
            {
                ["gunNo"] = new JsonArray(), ["outputPowerPerGunMax"] = new JsonArray(new JsonArray()), ["hostCode"] = new JsonArray(gun.Name),
                ["sendTime"] = new JsonArray(StudiedModule.TimeText(From.AddHours(errors[index]))),
                ["dcError"] = new JsonArray($"E{index}"),
            }, cancellation).ConfigureAwait(false);
            var isFound = (double?)last["hosts"]![0]!["health"] < 1;
            var isThree = index >= 2 && errors[index] - errors[index - 2] < 7 * 24;
            if (errors[index] >= from && isFound && !wasFound) ofModule.Add(errors[index] / 24);
            if (errors[index] >= from && isThree && !wasThree) ofThree.Add(errors[index] / 24);
            wasFound = isFound;
            wasThree = isThree;
        }

        return (ofModule, ofThree);
    }

    private static async Task<JsonObject> CallAsync(
        StudiedModule module, JsonObject? last, double hour, JsonObject input, CancellationToken cancellation)
    {
        foreach (var (name, value) in last ?? [])
            if (!input.ContainsKey(name)) input[name] = value!.DeepClone();
        return (JsonObject)await module.CallAsync("station", From.AddHours(hour), input, cancellation).ConfigureAwait(false);
    }

    private static List<Station> Read(string directory) =>
        [.. MeasuredSession.Boulder(directory).Where(session => session.Start >= From && session is { ChargingHours: > 0, Kwh: > 0 })
            .GroupBy(session => session.Station.StartsWith("BOULDER", StringComparison.Ordinal))
            .Select(owned => new Station([.. owned.GroupBy(session => session.Station).Select(
                sessions => new Gun(sessions.Key, [.. sessions.Select(Faster).OrderBy(charge => charge.At)]))]))];

    private static Charge Faster(MeasuredSession session) =>
        new((session.Start - From).TotalHours / Pace, session.ChargingHours / Pace, session.Kwh / session.ChargingHours * Pace);

    /// <summary>One charging session: its start in hours since the beginning of the data, its duration and its power.</summary>
    private sealed record Charge(double At, double Hours, double Kw);

    private sealed record Gun(string Name, List<Charge> Charges)
    {
        /// <summary>Returns the peak power of each hour. A session lasts until it has delivered its energy.</summary>
        public double[] PeaksOf(int hours, Func<Charge, double> power)
        {
            var peaks = new double[hours];
            foreach (var charge in Charges)
            {
                var kw = power(charge);
                var end = charge.At + (charge.Hours * charge.Kw / kw);
                for (var hour = (int)charge.At; hour < Math.Min(end, hours); hour++) peaks[hour] = Math.Max(peaks[hour], kw);
            }

            return peaks;
        }
    }

    private sealed class Station(List<Gun> guns)
    {
        public List<Gun> Guns => guns;

        public int Pushes { get; } = (int)guns.Max(gun => gun.Charges[^1].At) / PushHours;

        public double[][] Peaks => peaks ??= [.. guns.Select(gun => gun.PeaksOf(Pushes * PushHours, charge => charge.Kw))];

        private double[][]? peaks;
    }
}
