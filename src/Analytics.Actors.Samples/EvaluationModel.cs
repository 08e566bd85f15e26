using System.Globalization;
using System.Text.Json;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Samples.Outages;

namespace Analytics.Actors.Samples;

/// <summary>
/// Defines the meaning of the codes in a station's records. The values come from the pipeline's code tables of the same names.
/// </summary>
/// <param name="TariffKinds">Maps the code of a tariff position to the kind's name in the fee fields. The default is
/// <see cref="AssumedCodes.TariffKinds"/>.</param>
/// <param name="WorkStates">Maps the work state code of a power module to its meaning. The default is
/// <see cref="AssumedCodes.WorkStates"/>.</param>
public sealed record EvaluationSettings(
    IReadOnlyDictionary<string, string>? TariffKinds = null, IReadOnlyDictionary<string, string>? WorkStates = null);

/// <summary>The evaluation_model module. It computes a station's key figures over the window of its <see cref="StationGrid"/>.</summary>
/// <remarks>docs/reference/module-settings.md describes the inputs and the fields of the result.</remarks>
public sealed class EvaluationModel(EvaluationSettings settings) : SynchronousModule
{
    public const string ModuleName = "evaluation_model";

    private readonly IReadOnlyDictionary<string, string> tariffKinds = settings.TariffKinds ?? AssumedCodes.TariffKinds;
    private readonly IReadOnlyDictionary<string, string> workStates = settings.WorkStates ?? AssumedCodes.WorkStates;

    public override string Name => ModuleName;

    public override ModuleResult Call(ModuleInput input, CancellationToken cancellation)
    {
        var grid = StationGrid.Read(input);
        var modules = PowerModules(TolerantInput.Element(input, "device_host_dcdc"));
        var hosts = AcHosts(TolerantInput.Element(input, "device_host_acdc"));
        var tariffs = TariffHistory.Of(input, Tariff.Read(input, tariffKinds), grid);
        if (grid is null && modules.Units == 0 && hosts.Units == 0)
            return tariffs.SaveIn(ModuleResult.NoResult("the input has neither power values nor equipment in device_host_dcdc or device_host_acdc"));
        var starts = grid?.Starts ?? default;
        var load = Load.Of(grid);
        var revenue = Revenue(grid, tariffs);

        return tariffs.SaveIn(ModuleResult.Write(writer =>
        {
            WriteTime(writer, "windowFrom", starts.IsEmpty ? default : starts.Span[0], 0);
            WriteTime(writer, "windowTo", starts.IsEmpty ? default : starts.Span[^1], grid?.PeriodHours ?? 0);
            ResultWriting.WriteNumber(writer, "windowHours", load?.Hours);
            ResultWriting.WriteNumber(writer, "energyKwh", load?.EnergyKwh);
            ResultWriting.WriteNumber(writer, "averagePowerKw", load?.AverageKw);
            ResultWriting.WriteNumber(writer, "peakPowerKw", load?.PeakKw);
            ResultWriting.WriteNumber(writer, "peakToAverageRatio", load?.PeakToAverage);
            ResultWriting.WriteNumber(writer, "gunUtilisation", GunUtilisation(input));
            ResultWriting.WriteNumber(writer, "timeUtilisation", TimeUtilisation(input, grid));
            ResultWriting.WriteNumber(writer, "electricityRevenue", revenue?.Electricity);
            ResultWriting.WriteNumber(writer, "serviceRevenue", revenue?.Service);
            ResultWriting.WriteNumber(writer, "revenue", revenue?.Electricity + revenue?.Service);
            ResultWriting.WriteNumber(writer, "pricedEnergyShare", revenue?.PricedShare);
            ResultWriting.WriteNumber(writer, "dcModulesAtWorkShare", modules.Share);
            ResultWriting.WriteNumber(writer, "acHostsAtWorkShare", hosts.Share);
            ResultWriting.WriteNumber(writer, "equipmentAtWorkShare", modules.And(hosts).Share);
            ResultWriting.WriteNumber(writer, "dcPowerKw", modules.PowerKw);
            ResultWriting.WriteNumber(writer, "acPowerKw", hosts.PowerKw);
        }));
    }

    private static double? GunUtilisation(ModuleInput input)
    {
        if (!TolerantInput.TrySeries(input, "outputPowerPerGunAvg", out var series)) return null;
        var isFilled = StationGrid.FindFilled(input, series.Rows);
        int known = 0, used = 0;
        for (var row = 0; row < series.Rows; row++)
        {
            if (isFilled[row]) continue;
            foreach (var value in series.Row(row))
            {
                if (double.IsFinite(value)) known++;
                if (double.IsFinite(value) && value > 0) used++;
            }
        }

        return known == 0 ? null : (double)used / known;
    }

    private static double? TimeUtilisation(ModuleInput input, StationGrid? grid)
    {
        if (grid is null || grid.Starts.IsEmpty || AvailabilityInput.Read(input) is not { } view) return null;
        var (first, last) = (grid.Starts.Span[0], grid.Starts.Span[^1]);
        if (first.Year is 1 or 9999 || last.Year is 1 or 9999) return null;
        // The view's time moves only with a change, so the current states last until the call.
        var toMs = Math.Min(view.ToUnixMs(last) + (long)(grid.PeriodHours * 3_600_000), Math.Max(view.AsOfMs, input.TimeMs));
        var windowFromMs = view.ToUnixMs(first);
        var occupiedMs = 0L;
        var knownMs = 0L;
        foreach (var gun in view.Guns)
        {
            for (var index = gun.Intervals.Count - 1; index >= 0 && gun.EndOf(index) > windowFromMs; index--)
            {
                var interval = gun.Intervals[index];
                // Older days do not distinguish available from occupied.
                if (interval.State == GunState.Up) break;
                var durationMs = Math.Max(0, Math.Min(toMs, gun.EndOf(index)) - Math.Max(windowFromMs, interval.StartMs));
                if (interval.State != GunState.Unknown) knownMs += durationMs;
                if (interval.State == GunState.Occupied) occupiedMs += durationMs;
            }
        }

        return knownMs == 0 ? null : (double)occupiedMs / knownMs;
    }

    private static (double Electricity, double Service, double? PricedShare)? Revenue(StationGrid? grid, TariffHistory tariffs)
    {
        if (grid is null || grid.Starts.IsEmpty || tariffs.IsEmpty) return null;
        var starts = grid.Starts.Span;
        double electricity = 0, service = 0, priced = 0, energy = 0;
        for (var period = 0; period < grid.AverageKw.Length; period++)
        {
            var kwh = grid.AverageKw[period] * grid.PeriodHours;
            if (double.IsNaN(kwh)) continue;
            energy += Math.Abs(kwh);
            if (kwh == 0 || starts[period] == default) continue;
            var (periodElectricity, periodService, periodPriced) = tariffs.Price(starts[period], grid.PeriodHours, kwh);
            electricity += periodElectricity;
            service += periodService;
            priced += Math.Abs(periodPriced);
        }

        if (energy == 0) return (electricity, service, 1);
        return priced == 0 ? null : (electricity, service, priced / energy);
    }

    private Equipment PowerModules(JsonElement hosts)
    {
        var found = new Equipment();
        foreach (var host in TolerantInput.Items(hosts))
        {
            var states = TolerantInput.Field(host, "dcWorkStatus");
            var powers = TolerantInput.Field(host, "dcPower");
            for (var module = 0; module < Math.Max(TolerantInput.Count(states), TolerantInput.Count(powers)); module++)
            {
                var power = TolerantInput.Number(TolerantInput.Item(powers, module));
                var state = TolerantInput.Code(TolerantInput.Item(states, module)) is { } code ? workStates.GetValueOrDefault(code) : null;
                found = found.With(
                    state is null ? power > 0 : state == AssumedCodes.Working, state is not null || power is not null, power);
            }
        }

        return found;
    }

    private static Equipment AcHosts(JsonElement hosts)
    {
        var found = new Equipment();
        foreach (var host in TolerantInput.Items(hosts))
        {
            var power = TolerantInput.Number(TolerantInput.Field(host, "acPower"));
            found = found.With(power > 0, power is not null, power);
        }

        return found;
    }

    private static void WriteTime(Utf8JsonWriter writer, string name, DateTime start, double plusHours)
    {
        if (start.Year is > 1 and < 9999 && plusHours < 24 * 366)
            writer.WriteString(name, start.AddHours(plusHours).ToString("yyyy-MM-dd HH:mm:ss", CultureInfo.InvariantCulture));
        else
            writer.WriteNull(name);
    }

    private sealed record Load(double Hours, double EnergyKwh, double PeakKw, double? PeakToAverage)
    {
        public double AverageKw => EnergyKwh / Hours;

        public static Load? Of(StationGrid? grid)
        {
            if (grid is null) return null;
            var known = 0;
            var sum = 0.0;
            var peak = double.MinValue;
            // Power can be negative, because cars can also discharge.
            var flow = 0.0;
            var largest = 0.0;
            foreach (var power in grid.AverageKw)
            {
                if (double.IsNaN(power)) continue;
                known++;
                sum += power;
                peak = Math.Max(peak, power);
                flow += Math.Abs(power);
                largest = Math.Max(largest, Math.Abs(power));
            }

            return new Load(known * grid.PeriodHours, sum * grid.PeriodHours, peak, flow > 0 ? largest / (flow / known) : null);
        }
    }

    /// <summary>Counts the units with a known state and the working units, and sums the known powers.</summary>
    private readonly record struct Equipment(int Units, int AtWork, double? PowerKw)
    {
        public double? Share => Units == 0 ? null : (double)AtWork / Units;

        public Equipment With(bool atWork, bool known, double? power) => new(
            Units + (known ? 1 : 0), AtWork + (known && atWork ? 1 : 0), power is null ? PowerKw : (PowerKw ?? 0) + power);

        public Equipment And(Equipment other) => new(Units + other.Units, AtWork + other.AtWork, null);
    }
}
