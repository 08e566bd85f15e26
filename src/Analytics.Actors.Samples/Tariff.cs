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
/// <param name="Runs">The day as runs of positions with the same fees.</param>
internal sealed record Tariff(int Positions, IReadOnlyList<FeeRun> Runs)
{
    public const string Field = "car_price";

    private const int HalfHours = 48;

    /// <summary>Reads the tariff. Returns null if the input has no prices.</summary>
    public static Tariff? Read(ModuleInput input, IReadOnlyDictionary<string, string> kinds)
    {
        var price = TolerantInput.Element(input, Field);
        if (price.ValueKind != JsonValueKind.Object) return null;
        var codes = TolerantInput.Field(price, "feeNo");
        var count = TolerantInput.Count(codes);
        // A list of any other length is treated as a truncated or overlong list of half hours.
        var positions = count is 24 or 96 or 144 or 288 or 1440 ? count : HalfHours;
        List<FeeRun> runs = [];
        JsonElement before = default;
        foreach (var (position, code) in TolerantInput.Items(codes).Take(positions).Index())
        {
            // A kind usually applies to several consecutive positions.
            if (position > 0 && IsSame(code, before)) runs[^1] = runs[^1] with { End = position + 1 };
            else if (TolerantInput.Code(code) is { } known && kinds.TryGetValue(known, out var kind))
                runs.Add(new FeeRun(position + 1, Fee(kind + "ElectricFee"), Fee(kind + "ServerFee")));
            else runs.Add(new FeeRun(position + 1, null, null));
            before = code;
        }

        if (count < positions) runs.Add(new FeeRun(positions, null, null));
        return new Tariff(positions, runs);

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
        var positionHours = 24.0 / Positions;
        while (end - from > 1e-9)
        {
            var position = (int)Math.Floor(from / positionHours + 1e-9);
            var run = RunAt(position % Positions);
            var until = Math.Min(end, (position - (position % Positions) + run.End) * positionHours);
            var part = energyKwh * (until - from) / hours;
            if (run.Electric is { } fee)
            {
                electricity += part * fee;
                services += part * (run.Service ?? 0);
                priced += part;
            }

            from = until;
        }

        return (electricity, services, priced);
    }

    private FeeRun RunAt(int position)
    {
        var index = 0;
        while (Runs[index].End <= position) index++;
        return Runs[index];
    }
}

/// <summary>The fees per kWh of the positions from the end of the previous run to <paramref name="End"/>.</summary>
internal readonly record struct FeeRun(int End, double? Electric, double? Service);
