using System.Globalization;
using System.Text.Json;
using Analytics.Actors.Core.Modules;

namespace Analytics.Actors.Samples;

/// <summary>The settings of the module <see cref="StationGuidance"/>.</summary>
/// <param name="GunStates">Maps the status codes of the gun topic to states. The values come from the pipeline's code table of the same
/// name.</param>
public sealed record GuidanceSettings(IReadOnlyDictionary<string, string>? GunStates = null);

/// <summary>The station_guidance module. It scores how well the station can serve a driver who leaves now.</summary>
/// <remarks>docs/reference/module-settings.md describes the inputs, the result and the points of each reason.</remarks>
public sealed class StationGuidance(GuidanceSettings? settings = null) : SynchronousModule
{
    public const string ModuleName = "station_guidance";

    private const int HoursAhead = 3;
    private const double PowerPoints = 40;
    private const double GunPoints = 30;
    private const double EquipmentPoints = 15;
    private const double OrderPoints = 15;
    private const double PointsPerFreedGun = 5;

    public override string Name => ModuleName;

    public override ModuleResult Call(ModuleInput input, CancellationToken cancellation)
    {
        var load = NextLoad(input);
        var utilisation = Share(input, "gunUtilisation");
        var atWork = Share(input, "equipmentAtWorkShare");
        var guns = LiveGuns.Read(input, settings?.GunStates);
        if (guns is null && load is null && utilisation is null && atWork is null && TolerantInput.Number(input, "energyKwh") is null)
            return ModuleResult.NoResult("the input has no connector state, and no result of load_prediction or evaluation_model");

        List<Reason> reasons =
        [
            SparePower(load, input),
            FreeGuns(guns, utilisation),
            Reason.Of("idle-equipment", EquipmentPoints, 1 - atWork,
                share => $"{Percent(1 - share)} of the power equipment is active", "the state of the power equipment is unknown"),
            FreedGuns(TolerantInput.Element(input, "car_order")),
        ];
        var points = reasons.Sum(reason => reason.Points);
        var isFull = guns is { Free: 0, Unknown: 0 };
        if (isFull) reasons.Add(new Reason("no-free-gun", "no connector is free and working", 0 - points, AtStake: 0, Known: true));

        return ModuleResult.Write(writer =>
        {
            ResultWriting.WriteNumber(writer, "score", isFull ? 0 : points);
            ResultWriting.WriteNumber(
                writer, "shareKnown", isFull ? 1 : reasons.Where(reason => reason.Known).Sum(reason => reason.AtStake) / 100);
            ResultWriting.WriteCount(writer, "freeGuns", guns?.Free);
            writer.WriteStartArray("reasons");
            foreach (var reason in reasons)
            {
                writer.WriteStartObject();
                writer.WriteString("code", reason.Code);
                writer.WriteString("text", reason.Text);
                ResultWriting.WriteNumber(writer, "points", reason.Points);
                writer.WriteEndObject();
            }

            writer.WriteEndArray();
        });
    }

    private static Reason SparePower(double? load, ModuleInput input)
    {
        var capacity = Positive(TolerantInput.Number(input, "gridCapacityKw")) ?? Positive(TolerantInput.Number(input, "peakPowerKw"));
        double? spare = load is { } kw && capacity is { } full ? 1 - Math.Clamp(kw / full, 0, 1) : null;
        return Reason.Of("spare-power", PowerPoints, spare,
            _ => string.Create(
                CultureInfo.InvariantCulture, $"{load:0.#} kW of {capacity:0.#} kW are expected in the next {HoursAhead} hours"),
            "the load forecast or the station's capacity is unknown");
    }

    private static Reason FreeGuns(LiveGuns? guns, double? utilisation)
    {
        const string code = "free-guns";
        if (guns is null)
        {
            return Reason.Of(code, GunPoints, 1 - utilisation,
                share => $"connector utilization in the window was {Percent(1 - share)}", "connector utilization is unknown");
        }

        var text = string.Create(CultureInfo.InvariantCulture,
            $"{guns.Free} of {guns.Total} connectors are free, {guns.Occupied} occupied, {guns.Down} down and {guns.Unknown} unknown");
        return Reason.Of(code, GunPoints, (guns.Free + (guns.Unknown / 2.0)) / guns.Total, _ => text, "");
    }

    private static Reason FreedGuns(JsonElement orders)
    {
        const string code = "guns-just-freed";
        if (orders.ValueKind != JsonValueKind.Array) return Reason.Unknown(code, OrderPoints, "no charging orders are available");
        var guns = new HashSet<string>(StringComparer.Ordinal);
        foreach (var order in TolerantInput.Items(orders))
        {
            if (TolerantInput.Text(TolerantInput.Field(order, "gunNo")) is { Length: > 0 } gun
                && !PayloadTime.IsNone(TolerantInput.Field(order, "endChargeTime"))) guns.Add(gun);
        }

        return Reason.Of(code, OrderPoints, Math.Min(1, guns.Count * PointsPerFreedGun / OrderPoints),
            _ => string.Create(
                CultureInfo.InvariantCulture, $"connectors that became available after the latest charging orders: {guns.Count}"), "");
    }

    private static double? NextLoad(ModuleInput input) => NextLoad(input, "loadMean") ?? NextLoad(input, "loadForecast");

    private static double? NextLoad(ModuleInput input, string field)
    {
        var next = TolerantInput.Items(TolerantInput.Element(input, field)).Take(HoursAhead).Select(TolerantInput.Number).ToList();
        return next.Count == HoursAhead && next.TrueForAll(value => value is not null) ? next.Average() : null;
    }

    private static double? Share(ModuleInput input, string name) =>
        TolerantInput.Number(input, name) is { } share ? Math.Clamp(share, 0, 1) : null;

    private static double? Positive(double? value) => value > 0 ? value : null;

    private static string Percent(double share) => string.Create(CultureInfo.InvariantCulture, $"{share * 100:0} %");

    private sealed record Reason(string Code, string Text, double Points, double AtStake, bool Known)
    {
        /// <summary>Creates a reason with a share of the maximum points, or an unknown reason if the share is null.</summary>
        public static Reason Of(string code, double atStake, double? share, Func<double, string> text, string textUnknown) =>
            share is { } known
                ? new Reason(code, text(known), Math.Round(atStake * known, 1), atStake, true)
                : Unknown(code, atStake, textUnknown);

        public static Reason Unknown(string code, double atStake, string text) =>
            new(code + "-unknown", text, atStake / 2, atStake, false);
    }
}
