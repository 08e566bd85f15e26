using System.Runtime.InteropServices;
using System.Text.Json;
using Analytics.Actors.Core.Modules;

namespace Analytics.Actors.Samples;

/// <summary>
/// Default meanings of the tariff position codes and of the work state codes of power modules. The pipeline's code tables override them.
/// </summary>
internal static class AssumedCodes
{
    /// <summary>The meaning of a work state that counts as working.</summary>
    public const string Working = "working";

    /// <summary>
    /// The tariff kind of each position code. These values are assumed, because no published table defines them. "ebb" is the valley
    /// tariff.
    /// </summary>
    public static IReadOnlyDictionary<string, string> TariffKinds { get; } = new Dictionary<string, string>
    {
        ["00"] = "sharp", ["01"] = "peak", ["02"] = "flat", ["03"] = "ebb", ["04"] = "other",
    };

    /// <summary>The meaning of each work state code. These values are also assumed.</summary>
    public static IReadOnlyDictionary<string, string> WorkStates { get; } = new Dictionary<string, string>
    {
        ["00"] = "idle", ["01"] = Working, ["02"] = "fault", ["03"] = "offline",
    };
}

/// <summary>
/// The prices of a day by position, read from <c>car_price</c>. <c>feeNo</c> divides the day into equal intervals, usually half hours.
/// <c>feeNo[i]</c> is the code of the tariff kind in interval i. The kind's prices per kWh are <c>{kind}ElectricFee</c> and
/// <c>{kind}ServerFee</c>.
/// </summary>
internal sealed class Tariff
{
    private const int HalfHours = 48;

    private readonly double?[] electric;
    private readonly double?[] service;

    private Tariff(int positions)
    {
        electric = new double?[positions];
        service = new double?[positions];
    }

    private double PositionHours => 24.0 / electric.Length;

    /// <summary>Reads the tariff. Returns null if the input has no prices.</summary>
    public static Tariff? Read(ModuleInput input, IReadOnlyDictionary<string, string> kinds)
    {
        var price = TolerantInput.Element(input, "car_price");
        if (price.ValueKind != JsonValueKind.Object) return null;
        var codes = TolerantInput.Field(price, "feeNo");
        var count = TolerantInput.Count(codes);
        // A list of any other length is treated as a truncated or overlong list of half hours.
        var tariff = new Tariff(count is 24 or 96 or 144 or 288 or 1440 ? count : HalfHours);
        JsonElement before = default;
        for (var position = 0; position < Math.Min(count, tariff.electric.Length); position++)
        {
            var code = codes[position];
            // A kind usually applies to several consecutive positions.
            (tariff.electric[position], tariff.service[position]) = position > 0 && IsSame(code, before)
                ? (tariff.electric[position - 1], tariff.service[position - 1])
                : TolerantInput.Code(code) is { } known && kinds.TryGetValue(known, out var kind)
                ? (Fee(kind + "ElectricFee"), Fee(kind + "ServerFee"))
                : default;
            before = code;
        }

        return tariff;

        double? Fee(string name) => TolerantInput.Number(TolerantInput.Field(price, name));

        // Compare the raw bytes, because an unpaired surrogate cannot be decoded.
        static bool IsSame(JsonElement left, JsonElement right) =>
            JsonMarshal.GetRawUtf8Value(left).SequenceEqual(JsonMarshal.GetRawUtf8Value(right));
    }

    /// <summary>
    /// Returns the cost of a period's energy, which is spread evenly over the positions that the period covers. Energy in a position
    /// without an electricity price is not priced. A missing service fee is 0.
    /// </summary>
    public (double Electricity, double Service, double PricedKwh) Price(DateTime start, double hours, double energyKwh)
    {
        double electricity = 0, services = 0, priced = 0;
        var from = start.TimeOfDay.TotalHours;
        var end = from + hours;
        while (end - from > 1e-9)
        {
            var position = (int)Math.Floor(from / PositionHours + 1e-9);
            var until = Math.Min(end, (position + 1) * PositionHours);
            var part = energyKwh * (until - from) / hours;
            if (electric[position % electric.Length] is { } fee)
            {
                electricity += part * fee;
                services += part * (service[position % service.Length] ?? 0);
                priced += part;
            }

            from = until;
        }

        return (electricity, services, priced);
    }
}
