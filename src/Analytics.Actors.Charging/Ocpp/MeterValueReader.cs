using System.Text;
using System.Text.Json;
using Analytics.Actors.Core.Records.Json;

namespace Analytics.Actors.Charging.Ocpp;

/// <summary>Reduces a list of OCPP meter values to one <see cref="MeterReading"/> per time. The instance is reused.</summary>
/// <remarks>A total is preferred to the sum of the phases, the outlet to other locations, and a current reading to one from the
/// transaction's start. An invalid value is left out, because its message may also start or stop a transaction.</remarks>
internal sealed class MeterValueReader
{
    private const int Phases = 3, Energy = 0, Power = Phases + 1, Interval = 2 * (Phases + 1), Aligned = 3 * (Phases + 1);
    private const int ExportEnergy = 4 * (Phases + 1), ExportPower = 5 * (Phases + 1), Soc = 6 * (Phases + 1), OtherPhase = Soc + 1,
        Slots = Soc + 2;
    private const int BeginRank = 1, CurrentRank = 3;

    // For each measurand: the total and the three phases, each with the rank of the sampled value that it came from.
    private readonly (double Value, int Rank)[] element = new (double, int)[Slots], merged = new (double, int)[Slots];
    private bool hasCurrentValue, hasBeginValue, hasPhases, isFinal;

    /// <summary>Reads the list at which the reader stands. A reading without a time gets <see cref="long.MinValue"/>.</summary>
    public void Read(ref Utf8JsonReader reader, ReadOnlySpan<byte> json, OcppMessage into)
    {
        if (reader.TokenType == JsonTokenType.Null) return;
        // Some chargers send a single meter value without the list.
        var isList = reader.TokenType == JsonTokenType.StartArray;
        if (!isList && reader.TokenType != JsonTokenType.StartObject) throw new OcppFormatException("The meter values are not a list.");
        Array.Clear(merged);
        hasPhases = false;
        long? mergedMs = null;
        var isMergedFinal = false;
        while (isList ? reader.NextObject() : reader.TokenType == JsonTokenType.StartObject)
        {
            if (ReadElement(ref reader, json, into) is not { } timeMs) continue;
            // Some chargers send each phase or measurand as its own element with the same time.
            if (timeMs != mergedMs && mergedMs is { } previousMs) Flush(previousMs, isMergedFinal, into);
            isMergedFinal = isFinal || (isMergedFinal && timeMs == mergedMs);
            mergedMs = timeMs;
            for (var slot = 0; slot < Slots; slot++)
                if (element[slot].Rank > merged[slot].Rank) merged[slot] = element[slot];
        }

        if (mergedMs is { } lastMs) Flush(lastMs, isMergedFinal, into);
    }

    private void Flush(long timeMs, bool isFinalInterval, OcppMessage into)
    {
        // Some chargers label their only register with the neutral conductor.
        var kwh = Total(Energy);
        into.Readings.Add(new MeterReading(
            timeMs, double.IsNaN(kwh) ? Single(OtherPhase) : kwh, Math.Max(0, Total(Power)), Math.Max(0, Total(Interval)),
            Math.Max(0, Total(Aligned)),
            isFinalInterval, Total(ExportEnergy), Math.Abs(Total(ExportPower)), Single(Soc)));
        Array.Clear(merged);
    }

    private double Single(int slot) => merged[slot].Rank > 0 ? merged[slot].Value : double.NaN;

    // Some chargers fill in the phases and leave the total at 0.
    private double Total(int first)
    {
        if (!hasPhases) return Single(first);
        var sum = 0.0;
        var rank = 0;
        var total = merged[first];
        foreach (var phase in merged.AsSpan(first + 1, Phases))
        {
            sum += phase.Value;
            rank = Math.Max(rank, phase.Rank);
        }

        var usesTotal = total.Rank == rank ? total.Value != 0 : total.Rank > rank;
        if (usesTotal) return total.Value;
        return rank > 0 ? Math.Round(sum, 9) : double.NaN;
    }

    // Returns null if the time is invalid.
    private long? ReadElement(ref Utf8JsonReader reader, ReadOnlySpan<byte> json, OcppMessage into)
    {
        Array.Clear(element);
        hasCurrentValue = hasBeginValue = isFinal = false;
        long? timeMs = null;
        string? badTime = null;
        while (reader.NextField(out var name))
        {
            if (name.SequenceEqual("timestamp"u8))
            {
                into.HasLocalTime |= reader.IsLocalTime();
                badTime = reader.TryTime(json, out timeMs);
            }
            else if (!name.SequenceEqual("sampledValue"u8)) reader.Skip();
            else if (reader.TokenType == JsonTokenType.StartObject) ReadSampledValue(ref reader, into);
            else if (reader.TokenType == JsonTokenType.StartArray) while (reader.NextObject()) ReadSampledValue(ref reader, into);
        }

        // Some chargers repeat the register of the transaction's start in every message. It is not a reading of that time.
        var repeatsBegin = hasCurrentValue && hasBeginValue;
        for (var slot = 0; slot < Slots && repeatsBegin; slot++)
            if (element[slot].Rank < CurrentRank) element[slot] = default;
        into.Problem ??= badTime;
        return badTime is null ? timeMs ?? long.MinValue : null;
    }

    private void ReadSampledValue(ref Utf8JsonReader reader, OcppMessage into)
    {
        ReadOnlySpan<byte> value = default, unit = default, context = default, location = default, measurand = default;
        var phase = 0;
        var multiplier = 0;
        var isSigned = false;
        while (reader.NextField(out var name))
        {
            if (name.SequenceEqual("value"u8)) value = reader.Scalar();
            else if (name.SequenceEqual("measurand"u8)) measurand = reader.Scalar();
            else if (name.SequenceEqual("unit"u8)) unit = reader.Scalar();
            else if (name.SequenceEqual("context"u8)) context = reader.Scalar();
            else if (name.SequenceEqual("phase"u8)) phase = PhaseOf(reader.Scalar());
            else if (name.SequenceEqual("location"u8)) location = reader.Scalar();
            else if (name.SequenceEqual("format"u8)) isSigned = reader.Scalar().SequenceEqual("SignedData"u8);
            else if (name.SequenceEqual("unitOfMeasure"u8) && reader.TokenType == JsonTokenType.StartObject)
                unit = ReadUnit(ref reader, out multiplier);
            else reader.Skip();
        }

        var isBegin = context.SequenceEqual("Transaction.Begin"u8);
        hasCurrentValue |= !isBegin;
        hasBeginValue |= isBegin;
        hasPhases |= phase > 0;
        var first = SlotOf(measurand, unit);
        if (first == Interval && context.SequenceEqual("Sample.Clock"u8)) first = Aligned;
        if (first == Energy && phase < 0) first = OtherPhase;
        if (first >= Soc) phase = 0;
        if (first == Energy && (isSigned || value.StartsWith("OCMF|"u8))) into.UnusedValue = "is signed data";
        var isKnownQuantity = first >= 0 && phase >= 0;
        var isReadable = !isSigned && !value.IsEmpty;
        if (!isKnownQuantity || !isReadable) return;
        // The location Upstream of OCPP 2.1 is the grid connection of the site.
        if (location.SequenceEqual("Upstream"u8)) return;
        var isOutlet = location.IsEmpty || location.SequenceEqual("Outlet"u8);
        var number = OcppValues.Number(value);
        var exponent = first == Soc ? 0 : ExponentOf(unit);
        if (double.IsNaN(number) || exponent is null)
        {
            var problem = first < ExportEnergy ? ProblemOf(value, exponent is null ? unit : default) : null;
            into.Problem ??= problem;
            if (first == Energy && problem is null) into.UnusedValue ??= "is not a number";
            return;
        }

        var scaled = OcppValues.Scale(number, multiplier + exponent.Value);
        var rank = (isBegin ? BeginRank : CurrentRank) + (isOutlet ? 1 : 0);
        var isRegisterOfBegin = isBegin && first + phase == Energy;
        var isPreferred = isOutlet || double.IsNaN(into.BeginKwh);
        if (isRegisterOfBegin && isPreferred) into.BeginKwh = scaled;
        if (rank <= element[first + phase].Rank) return;
        element[first + phase] = (scaled, rank);
        if (first == Interval) isFinal = context.SequenceEqual("Transaction.End"u8);
    }

    // A signed value in the Open Charge Metering Format often lacks its format field. "NaN" stands for a meter that did not answer.
    private static string? ProblemOf(ReadOnlySpan<byte> value, ReadOnlySpan<byte> wrongUnit) =>
        !wrongUnit.IsEmpty ? $"The unit \"{JsonText.Display(wrongUnit)}\" is not a unit of active energy or power."
        : value.StartsWith("OCMF|"u8) || Ascii.EqualsIgnoreCase(value, "NaN"u8) ? null
        : $"The sampled value \"{JsonText.Display(value)}\" is not a number.";

    private static ReadOnlySpan<byte> ReadUnit(scoped ref Utf8JsonReader reader, out int multiplier)
    {
        ReadOnlySpan<byte> unit = default;
        multiplier = 0;
        while (reader.NextField(out var name))
        {
            if (name.SequenceEqual("unit"u8)) unit = reader.Scalar();
            else if (name.SequenceEqual("multiplier"u8)) multiplier = (int)Math.Clamp(OcppValues.Number(reader.Scalar()), -99, 99);
            else reader.Skip();
        }

        return unit;
    }

    // The default measurand is the import register, but a value in W cannot be one.
    private static int SlotOf(ReadOnlySpan<byte> measurand, ReadOnlySpan<byte> unit) =>
        measurand.IsEmpty ? (unit is [.., (byte)'W' or (byte)'w'] ? Power : Energy)
        : measurand.SequenceEqual("Energy.Active.Import.Register"u8) ? Energy
        : measurand.SequenceEqual("Power.Active.Import"u8) ? Power
        : measurand.SequenceEqual("Energy.Active.Import.Interval"u8) ? Interval
        : measurand.SequenceEqual("SoC"u8) ? Soc
        : measurand.SequenceEqual("Energy.Active.Export.Register"u8) ? ExportEnergy
        : measurand.SequenceEqual("Power.Active.Export"u8) ? ExportPower : -1;

    // Values of the neutral conductor and between two phases are not part of the sum.
    private static int PhaseOf(ReadOnlySpan<byte> phase) => phase switch
    {
        [] => 0,
        [(byte)'L', >= (byte)'1' and <= (byte)'3'] or [(byte)'L', >= (byte)'1' and <= (byte)'3', (byte)'-', (byte)'N'] => phase[1] - '0',
        _ => -1,
    };

    // The power of ten that converts the unit to kWh or kW, or null. The default unit is Wh or W.
    private static int? ExponentOf(ReadOnlySpan<byte> unit)
    {
        if (unit.IsEmpty) return -3;
        if (Ascii.EqualsIgnoreCase(unit, "Wh"u8) || Ascii.EqualsIgnoreCase(unit, "W"u8)) return -3;
        if (Ascii.EqualsIgnoreCase(unit, "kWh"u8) || Ascii.EqualsIgnoreCase(unit, "kW"u8)) return 0;
        return unit.SequenceEqual("MWh"u8) || unit.SequenceEqual("MW"u8) ? 3 : null;
    }
}
