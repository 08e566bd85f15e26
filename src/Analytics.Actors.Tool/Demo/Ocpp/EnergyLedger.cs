using System.Globalization;
using System.Runtime.InteropServices;
using Analytics.Actors.Core.Times;
using static Analytics.Actors.Core.Times.Milliseconds;

namespace Analytics.Actors.Tool.Demo.Ocpp;

/// <summary>Identifies one hour of one gun.</summary>
/// <param name="StartMs">The start of the hour in Unix milliseconds.</param>
internal readonly record struct GunHour(string Charger, string Gun, long StartMs);

/// <summary>An hour in which the module input differs from what the gun charged.</summary>
/// <param name="Hour">The start of the hour in the pipeline's time zone.</param>
/// <param name="ChargedKwh">Null if the simulation has no such gun or hour.</param>
/// <param name="InputKwh">Null if the module input had no value.</param>
internal sealed record EnergyDifference(string Charger, string Gun, string Hour, double? ChargedKwh, double? InputKwh)
{
    public override string ToString() =>
        $"{Charger} connector {Gun} at {Hour} charged {Text(ChargedKwh, "nothing")}, but the input has {Text(InputKwh, "no value")}";

    private static string Text(double? kwh, string otherwise) => kwh?.ToString("0.000 'kWh'", CultureInfo.InvariantCulture) ?? otherwise;
}

/// <summary>The result of comparing the module inputs with the ledger.</summary>
/// <param name="GunHours">The number of compared values: completed hours times guns.</param>
/// <param name="OfflineGunHours">The number of values that are rightly missing, because the charger was offline and the gun was
/// idle.</param>
internal sealed record EnergyComparison(
    int GunHours, int OfflineGunHours, double ChargedKwh, double InputKwh, double LargestErrorKwh,
    IReadOnlyList<EnergyDifference> Differences);

/// <summary>
/// Records what the simulated guns charge in each hour, as power multiplied by time. It uses neither the registers nor the frames, so it is
/// independent of the code under test.
/// </summary>
/// <param name="startMs">The start of the first hour.</param>
internal sealed class EnergyLedger(long startMs, LocalClock timeZone)
{
    public const double ToleranceKwh = 0.01;

    private readonly List<(string Charger, string Gun)> guns = [];
    private readonly Dictionary<GunHour, double> chargedKwh = [];
    private readonly HashSet<(string Charger, long StartMs)> outages = [];
    private long endMs;

    public void AddGun(string charger, int gun) => guns.Add((charger, NameOf(gun)));

    public void AddCharge(string charger, int gun, long fromMs, long toMs, double kw)
    {
        foreach (var hourMs in Hours(fromMs, toMs))
        {
            var overlapMs = Math.Min(toMs, hourMs + HourMs) - Math.Max(fromMs, hourMs);
            CollectionsMarshal.GetValueRefOrAddDefault(
                chargedKwh, new GunHour(charger, NameOf(gun), hourMs), out _) += kw * overlapMs / HourMs;
        }
    }

    public void AddOutage(string charger, long fromMs, long toMs) =>
        outages.UnionWith(Hours(fromMs, toMs).Select(hourMs => (charger, hourMs)));

    /// <summary>Sets the end of the simulation. Only the hours that ended before it are compared.</summary>
    public void Close(long timeMs) => endMs = timeMs;

    /// <param name="inputKwh">The values that modules received. A missing value has no entry.</param>
    public EnergyComparison Compare(IReadOnlyDictionary<GunHour, double> inputKwh)
    {
        var hours = Hours(startMs, endMs).Where(hourMs => hourMs + HourMs < endMs).ToList();
        var expected = guns.SelectMany(gun => hours.Select(hourMs => new GunHour(gun.Charger, gun.Gun, hourMs))).ToList();
        List<EnergyDifference> differences = [];
        var offline = 0;
        var chargedSum = 0.0;
        var inputSum = 0.0;
        var largest = 0.0;
        foreach (var key in expected)
        {
            var charged = chargedKwh.GetValueOrDefault(key);
            var hasValue = inputKwh.TryGetValue(key, out var input);
            chargedSum += charged;
            inputSum += input;
            largest = Math.Max(largest, Math.Abs(input - charged));
            if (!hasValue && charged == 0 && outages.Contains((key.Charger, key.StartMs))) offline++;
            else if (!hasValue || Math.Abs(input - charged) > ToleranceKwh)
                differences.Add(Difference(key, charged, hasValue ? input : null));
        }

        // The last hour may still be open, and a closed one after it has no energy.
        var unknown = inputKwh.Keys.Except(expected)
            .Where(key => key.StartMs + HourMs < endMs || (key.StartMs >= endMs && inputKwh[key] != 0));
        differences.AddRange(unknown.Select(key => Difference(key, null, inputKwh[key])));
        return new EnergyComparison(
            expected.Count, offline, Math.Round(chargedSum, 3), Math.Round(inputSum, 3), Math.Round(largest, 6), differences);
    }

    private EnergyDifference Difference(GunHour key, double? charged, double? input) => new(key.Charger, key.Gun,
        timeZone.ToLocalTime(key.StartMs).ToString("yyyy-MM-dd HH:mm", CultureInfo.InvariantCulture), charged, input);

    private IEnumerable<long> Hours(long fromMs, long toMs)
    {
        for (var hourMs = fromMs - (fromMs - startMs) % HourMs; hourMs < toMs; hourMs += HourMs) yield return hourMs;
    }

    private static string NameOf(int gun) => gun.ToString(CultureInfo.InvariantCulture);
}
