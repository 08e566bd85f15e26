using System.Globalization;
using Analytics.Actors.Core.Times;

namespace Analytics.Actors.Tool.Demo.Fleet;

/// <summary>A simulated gun (connector), with its charging session if a car is connected.</summary>
internal sealed class SimulatedGun(SimulatedStation station, int index, string host, double ratedKw)
{
    public SimulatedStation Station { get; } = station;
    public int Index { get; } = index;

    /// <summary>The gun number as stations write it, with two digits.</summary>
    public string Number { get; } = (index + 1).ToString("00", CultureInfo.InvariantCulture);
    public string Host { get; } = host;
    public double RatedKw { get; } = ratedKw;
    public ChargingSession? Session { get; set; }

    /// <summary>The arrival time of the next car, if no car is connected.</summary>
    public long NextArrivalMs { get; set; }
}

/// <summary>
/// A simulated charging session. The car charges at full power up to 80 % state of charge, then at 40 % of that power until it reaches the
/// driver's target.
/// </summary>
internal sealed record ChargingSession(string Serial, long StartMs, double BeginSoc, double TargetSoc, double BatteryKwh, double PowerKw)
{
    private const double TaperSoc = 80;
    private const double TaperFactor = 0.4;

    public double SocAt(long nowMs)
    {
        var hours = (nowMs - StartMs) / 3_600_000.0;
        var percentPerHour = PowerKw / BatteryKwh * 100;
        var hoursToTaper = Math.Max(0, (TaperSoc - BeginSoc) / percentPerHour);
        var soc = hours <= hoursToTaper
            ? BeginSoc + hours * percentPerHour
            : Math.Max(BeginSoc, TaperSoc) + (hours - hoursToTaper) * percentPerHour * TaperFactor;
        return Math.Min(soc, TargetSoc);
    }

    public double PowerAt(double soc) => soc < TaperSoc ? PowerKw : PowerKw * TaperFactor;
}

/// <summary>The type of a simulated station's site, which determines its daily load curve.</summary>
internal enum SiteKind { City, Residential, Highway }

/// <summary>Fixed equipment for a simulated station, which replaces the random choice.</summary>
/// <param name="HostPrefix">The prefix of the host codes.</param>
/// <param name="Decimals">The number of decimals in device measurements.</param>
/// <param name="Load">The typical share of the installed power in use at any time of day, or null for the daily curve of the site.</param>
internal sealed record StationPlan(int Hosts, string HostPrefix, int ModulesPerHost, int Guns, int Storages, int Decimals, double? Load)
{
    /// <summary>The station id, or null for a generated one.</summary>
    public string? Id { get; init; }
}

/// <summary>
/// A simulated station: its equipment, and its load as a function of time. Past hours are a pure function of the seed, so every push of the
/// history has the same values.
/// </summary>
internal sealed class SimulatedStation
{
    // The share of the installed power in use, by hour of the day.
    private static readonly double[] City =
        [.10, .07, .05, .05, .06, .10, .18, .30, .38, .42, .48, .60, .66, .58, .50, .46, .45, .52, .62, .70, .66, .52, .34, .20];

    private static readonly double[] Residential =
        [.55, .50, .42, .34, .26, .20, .18, .16, .14, .13, .14, .18, .22, .20, .18, .18, .22, .32, .44, .54, .60, .66, .68, .62];

    private static readonly double[] Highway =
        [.14, .11, .10, .10, .12, .16, .24, .34, .46, .58, .66, .72, .70, .66, .64, .62, .60, .56, .50, .42, .34, .28, .22, .18];

    private readonly LocalClock timeZone;
    private readonly StationPlan? plan;
    private ulong seed;

    public SimulatedStation(FleetOptions options, int index, Random random, StationPlan? plan = null)
    {
        Index = index;
        this.plan = plan;
        timeZone = options.TimeZone;
        seed = Noise.Mix((ulong)options.Seed * 0x9e3779b97f4a7c15 + (ulong)index);
        // The ids resemble those of real platforms: many 19-digit integers (written as JSON numbers), short integers, ASCII text and
        // non-ASCII text.
        (IntegerId, Id) = (index % 8) switch
        {
            0 or 3 => (1_734_000_000_000_000_001L + index * 7_919_000_003L, ""),
            5 => (100_000L + index, ""),
            6 => (0L, string.Create(CultureInfo.InvariantCulture, $"深圳-{index:0000}")),
            _ => (0L, string.Create(CultureInfo.InvariantCulture, $"ST{index:00000}")),
        };
        if (plan?.Id is { } id)
        {
            IntegerId = 0;
            Id = id;
        }

        if (IntegerId != 0) Id = IntegerId.ToString(CultureInfo.InvariantCulture);
        SingleEvent = Expectation.Of(Id);

        Site = (SiteKind)(index % 3);
        var hostCount = plan?.Hosts ?? 1 + random.Next(2);
        Hosts = [.. Enumerable.Range(1, hostCount).Select(host => string.Create(CultureInfo.InvariantCulture, $"{plan?.HostPrefix ?? "H"}{host}"))];
        ModulesPerHost = plan?.ModulesPerHost ?? 3 + random.Next(4);
        var gunCount = plan?.Guns ?? hostCount * (1 + random.Next(3)) + random.Next(2);
        Guns = [.. Enumerable.Range(0, gunCount).Select(gun => new SimulatedGun(this, gun, Hosts[gun % hostCount], 60 + 30 * random.Next(4)))];
        InstalledKw = Guns.Sum(gun => gun.RatedKw);
        var storageCount = plan?.Storages ?? 1 + random.Next(2);
        Storages = [.. Enumerable.Range(1, storageCount).Select(storage => string.Create(CultureInfo.InvariantCulture, $"B{storage}"))];
        PvKw = 20 + random.Next(80);
        Longitude = Math.Round(113.8 + random.NextDouble() * 0.7, 6);
        Latitude = Math.Round(22.45 + random.NextDouble() * 0.4, 6);
        GridCapacityKw = Math.Round(InstalledKw * 0.9 / 10) * 10;
        MeterId = string.Create(CultureInfo.InvariantCulture, $"M{index:00000}");

        IsSilent = options.SilentEvery > 0 && index % options.SilentEvery == options.SilentEvery - 1;
        IsLate = !IsSilent && options.LateEvery > 0 && index % options.LateEvery == options.LateEvery - 2;
        SilentFromMs = !IsSilent && options.SilentEvery > 0 && index % options.SilentEvery == options.SilentEvery / 2
            ? options.StartMs + 12_000
            : long.MaxValue;
    }

    public int Index { get; }
    public string Id { get; private set; }

    /// <summary>The id as the JSON number that this station writes, or 0 if it writes a string.</summary>
    public long IntegerId { get; }

    /// <summary>
    /// The expectation for a record that is only about this station. The instance is shared, because most records are of this kind.
    /// </summary>
    public Expectation SingleEvent { get; }
    public SiteKind Site { get; }
    public IReadOnlyList<SimulatedGun> Guns { get; }
    public IReadOnlyList<string> Hosts { get; }
    public int ModulesPerHost { get; }
    public IReadOnlyList<string> Storages { get; }
    public double InstalledKw { get; }
    public double PvKw { get; }
    public double Longitude { get; }
    public double Latitude { get; }
    public double GridCapacityKw { get; }
    public string MeterId { get; }

    /// <summary>True if the station never sends a record.</summary>
    public bool IsSilent { get; }

    /// <summary>True if the station starts late and its timestamps lag by up to <see cref="LagMsMax"/>.</summary>
    public bool IsLate { get; }

    /// <summary>The time from which the station sends no more records.</summary>
    public long SilentFromMs { get; }

    /// <summary>The time from which the station sends records. The fleet sets it.</summary>
    public long ActiveFromMs { get; set; }

    /// <summary>The lag stays well below the 5 s after which a node reports a record as out of order.</summary>
    public const int LagMsMax = 3_000;

    /// <summary>
    /// Turns this instance into another station with the same equipment, so that a caller can simulate a million stations without storing
    /// them.
    /// </summary>
    public void Reassign(string id, ulong newSeed)
    {
        Id = id;
        seed = newSeed;
    }

    public bool IsActiveAt(long nowMs) => !IsSilent && nowMs >= ActiveFromMs && nowMs < SilentFromMs;

    /// <summary>Returns the typical share of the installed power in use, by hour of the day and day of the week.</summary>
    public double TypicalLoad(long nowMs)
    {
        if (plan?.Load is { } load) return load;
        var local = LocalTime(nowMs);
        var table = Site switch { SiteKind.City => City, SiteKind.Residential => Residential, _ => Highway };
        var between = local.Minute / 60.0;
        var daily = table[local.Hour] * (1 - between) + table[(local.Hour + 1) % 24] * between;
        var isWeekend = local.DayOfWeek is DayOfWeek.Saturday or DayOfWeek.Sunday;
        return isWeekend ? daily * (Site == SiteKind.Highway ? 1.25 : 0.8) : daily;
    }

    /// <summary>Rounds a value to the precision of the station's devices.</summary>
    public double Rounded(double value) => Math.Round(value, plan?.Decimals ?? 1);

    /// <summary>Returns a gun's average and peak power in kW. The hour is counted from 1970.</summary>
    public (double Average, double Peak) HourOfGun(int gun, long hour, double usualLoad)
    {
        var noise = Noise.At(seed, (ulong)hour * 64 + (ulong)gun);
        var share = usualLoad * (0.35 + 1.3 * noise);
        if (share < 0.06) return (0, 0);
        var rated = Guns[gun].RatedKw;
        var average = Rounded(Math.Min(0.95, share) * rated);
        return (average, Rounded(Math.Min(rated, average * (1.15 + 0.6 * (1 - noise)) + 3)));
    }

    /// <summary>Returns a value between 0 and 1 that drifts smoothly over time. Each <paramref name="channel"/> is independent.</summary>
    public double Drift(long nowMs, int channel, long stepMs = 4_000)
    {
        var step = nowMs / stepMs;
        var between = nowMs % stepMs / (double)stepMs;
        var key = (ulong)channel << 48;
        return Noise.At(seed, key + (ulong)step) * (1 - between) + Noise.At(seed, key + (ulong)step + 1) * between;
    }

    /// <summary>
    /// Returns the irradiance in W/m2 for an hour counted from 1970. It follows a bell curve over the day, with cloud cover that changes
    /// every three hours.
    /// </summary>
    public (double Direct, double Diffuse) Sun(long hour)
    {
        var height = Math.Sin(Math.PI * (LocalTime(hour * 3_600_000).Hour - 6) / 12.5);
        var clear = Drift(hour * 3_600_000, 9, 3 * 3_600_000);
        return height <= 0 ? (0, 0) : (Math.Round(850 * height * clear), Math.Round(height * (300 - 200 * clear)));
    }

    /// <summary>Returns the PV power in kW for an hour counted from 1970.</summary>
    public double PvPower(long hour)
    {
        var (direct, diffuse) = Sun(hour);
        return Math.Round(PvKw * (direct + diffuse) / 1000 * (0.85 + 0.1 * Noise.At(seed, (ulong)hour)), 1);
    }

    public DateTime LocalTime(long nowMs) => timeZone.ToLocalTime(nowMs);
}

/// <summary>Deterministic noise, computed as a hash of a seed and a key.</summary>
internal static class Noise
{
    public static ulong Mix(ulong value)
    {
        value = (value ^ (value >> 30)) * 0xbf58476d1ce4e5b9;
        value = (value ^ (value >> 27)) * 0x94d049bb133111eb;
        return value ^ (value >> 31);
    }

    /// <summary>Returns a value from 0.0 to 1.0.</summary>
    public static double At(ulong seed, ulong key) => (Mix(seed ^ Mix(key + 0x9e3779b97f4a7c15)) >> 11) * (1.0 / (1UL << 53));
}
