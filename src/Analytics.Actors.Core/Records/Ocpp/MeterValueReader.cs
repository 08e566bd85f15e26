using System.Text;
using System.Text.Json;
using Analytics.Actors.Core.Records.Json;

namespace Analytics.Actors.Core.Records.Ocpp;

/// <summary>Reduces a list of OCPP meter values to one energy register and one power per time. The instance is reused.</summary>
/// <remarks>A total is preferred to the sum of the phases, the outlet to other locations, and a current reading to one from the transaction's start.</remarks>
internal sealed class MeterValueReader
{
    private const int Phases = 3, Energy = 0, Power = Phases + 1, Slots = 2 * (Phases + 1);
    private const int BeginRank = 1, CurrentRank = 3;

    // For the energy and then for the power: the total and the three phases, each with the rank of the sampled value that it came from.
    private readonly (double Value, int Rank)[] element = new (double, int)[Slots], merged = new (double, int)[Slots];
    private bool hasCurrentValue;

    /// <summary>Reads the list at which the reader stands. A reading without a time gets <see cref="long.MinValue"/>.</summary>
    public void Read(ref Utf8JsonReader reader, ReadOnlySpan<byte> json, List<MeterReading> into)
    {
        if (reader.TokenType == JsonTokenType.Null) return;
        if (reader.TokenType != JsonTokenType.StartArray) throw new OcppFormatException("The meter values are not a list.");
        long? mergedMs = null;
        while (reader.NextObject())
        {
            var timeMs = ReadElement(ref reader, json) ?? long.MinValue;
            // Some chargers send each phase or measurand as its own element with the same time.
            if (timeMs != mergedMs) Flush(mergedMs, into);
            mergedMs = timeMs;
            for (var slot = 0; slot < Slots; slot++)
                if (element[slot].Rank > merged[slot].Rank) merged[slot] = element[slot];
        }

        Flush(mergedMs, into);
    }

    private void Flush(long? timeMs, List<MeterReading> into)
    {
        if (timeMs is { } known) into.Add(new MeterReading(known, Total(Energy), Math.Max(0, Total(Power))));
        Array.Clear(merged);
    }

    private double Total(int first)
    {
        var (sum, rank) = (0.0, 0);
        foreach (var phase in merged.AsSpan(first + 1, Phases)) (sum, rank) = (sum + phase.Value, Math.Max(rank, phase.Rank));
        return merged[first].Rank > 0 && merged[first].Rank >= rank ? merged[first].Value : rank > 0 ? Math.Round(sum, 9) : double.NaN;
    }

    private long? ReadElement(ref Utf8JsonReader reader, ReadOnlySpan<byte> json)
    {
        Array.Clear(element);
        hasCurrentValue = false;
        long? timeMs = null;
        while (reader.NextField(out var name))
        {
            if (name.SequenceEqual("timestamp"u8)) timeMs = reader.Time(json);
            else if (!name.SequenceEqual("sampledValue"u8) || reader.TokenType != JsonTokenType.StartArray) reader.Skip();
            else while (reader.NextObject()) ReadSampledValue(ref reader);
        }

        // Some chargers repeat the register of the transaction's start in every message. It is not a reading of that time.
        for (var slot = 0; slot < Slots; slot++)
            if (hasCurrentValue && element[slot].Rank < CurrentRank) element[slot] = default;
        return timeMs;
    }

    private void ReadSampledValue(ref Utf8JsonReader reader)
    {
        ReadOnlySpan<byte> value = default, unit = default;
        var (first, phase, rank, multiplier, isOutlet, isSigned) = (Energy, 0, CurrentRank, 0, true, false);
        while (reader.NextField(out var name))
        {
            if (name.SequenceEqual("value"u8)) value = reader.Scalar();
            else if (name.SequenceEqual("measurand"u8)) first = SlotOf(reader.Scalar());
            else if (name.SequenceEqual("unit"u8)) unit = reader.Scalar();
            else if (name.SequenceEqual("context"u8)) rank = reader.Scalar().SequenceEqual("Transaction.Begin"u8) ? BeginRank : CurrentRank;
            else if (name.SequenceEqual("phase"u8)) phase = PhaseOf(reader.Scalar());
            else if (name.SequenceEqual("location"u8)) isOutlet = reader.Scalar() is var location && (location.IsEmpty || location.SequenceEqual("Outlet"u8));
            else if (name.SequenceEqual("format"u8)) isSigned = reader.Scalar().SequenceEqual("SignedData"u8);
            else if (name.SequenceEqual("unitOfMeasure"u8) && reader.TokenType == JsonTokenType.StartObject) unit = ReadUnit(ref reader, out multiplier);
            else reader.Skip();
        }

        hasCurrentValue |= rank == CurrentRank;
        if (first < 0 || phase < 0 || isSigned || value.IsEmpty) return;
        var number = OcppValues.Number(value);
        if (double.IsNaN(number)) throw new OcppFormatException($"The sampled value \"{JsonText.Display(value)}\" is not a number.");
        if (isOutlet) rank++;
        if (rank > element[first + phase].Rank) element[first + phase] = (OcppValues.Scale(number, multiplier + ExponentOf(unit)), rank);
    }

    private static ReadOnlySpan<byte> ReadUnit(scoped ref Utf8JsonReader reader, out int multiplier)
    {
        ReadOnlySpan<byte> unit = default;
        multiplier = 0;
        while (reader.NextField(out var name))
        {
            if (name.SequenceEqual("unit"u8)) unit = reader.Scalar();
            else if (name.SequenceEqual("multiplier"u8) && OcppValues.Number(reader.Scalar()) is >= -30 and <= 30 and var number) multiplier = (int)number;
            else reader.Skip();
        }

        return unit;
    }

    // The default measurand is the import register. Export registers and all other measurands are not used.
    private static int SlotOf(ReadOnlySpan<byte> measurand) =>
        measurand.IsEmpty || measurand.SequenceEqual("Energy.Active.Import.Register"u8) ? Energy : measurand.SequenceEqual("Power.Active.Import"u8) ? Power : -1;

    // Values of the neutral conductor and between two phases are not part of the sum.
    private static int PhaseOf(ReadOnlySpan<byte> phase) => phase switch
    {
        [] => 0,
        [(byte)'L', >= (byte)'1' and <= (byte)'3'] or [(byte)'L', >= (byte)'1' and <= (byte)'3', (byte)'-', (byte)'N'] => phase[1] - '0',
        _ => -1,
    };

    // The power of ten that converts the unit to kWh or kW. The default unit is Wh or W.
    private static int ExponentOf(ReadOnlySpan<byte> unit) =>
        unit.IsEmpty || Ascii.EqualsIgnoreCase(unit, "Wh"u8) || Ascii.EqualsIgnoreCase(unit, "W"u8) ? -3
        : Ascii.EqualsIgnoreCase(unit, "kWh"u8) || Ascii.EqualsIgnoreCase(unit, "kW"u8) ? 0
        : unit.SequenceEqual("MWh"u8) || unit.SequenceEqual("MW"u8) ? 3
        : throw new OcppFormatException($"The unit \"{JsonText.Display(unit)}\" is not a unit of active energy or power.");
}
