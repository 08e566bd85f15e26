using System.Buffers;
using System.Buffers.Text;
using Analytics.Actors.Core.Literals;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Records.Json;
using Analytics.Actors.Core.Windows.Samples;
using Google.Protobuf;

namespace Analytics.Actors.Core.Windows.Devices;

/// <summary>
/// Tracks the reading of a counter from which another station can continue. It judges readings as <see cref="Aggregator"/> does.
/// </summary>
internal static class CarriedReadings
{
    public static void Add(
        CarriedSeriesState carried, SampleLayout layout, int column, CarriedItemState sample, ReadOnlySpan<byte> json, SamplePhase phase)
    {
        if (sample.TimeMs < carried.Newest?.TimeMs || !HasNumber(json, layout.Columns[column])) return;
        if (json[0] == '[')
        {
            carried.Newest = carried.Newest is { } known ? WithoutGaps(layout, column, sample, known) : sample;
            return;
        }

        var reading = new CarriedItemState(sample) { Reading = NumberOf(json, layout.Columns[column]) };
        var rateMax = layout.Columns[column].Series.Numbers?.Max ?? double.MaxValue;
        var isFinal = phase is SamplePhase.Start or SamplePhase.Stop;
        // A second implausible reading confirms a reset. A register can be zero for several readings and still return to its level.
        if (!IsPlausible() && reading.Reading != 0 && carried.Suspect?.TimeMs < reading.TimeMs)
        {
            carried.Newest = carried.Suspect;
            carried.Suspect = null;
        }

        if (IsPlausible())
        {
            if (phase != SamplePhase.Start && reading.TimeMs > carried.Newest!.TimeMs)
                carried.PeakRate = Math.Max(carried.PeakRate, Rate());
        }
        else if (!isFinal && carried.Newest?.TimeMs < reading.TimeMs)
        {
            if (!(reading.TimeMs < carried.Suspect?.TimeMs)) carried.Suspect = reading;
            return;
        }

        carried.Newest = reading;
        if (carried.Suspect?.TimeMs <= reading.TimeMs) carried.Suspect = null;

        bool IsPlausible() => reading.Reading >= carried.Newest?.Reading && Rate() <= rateMax;

        double Rate() => (reading.Reading - carried.Newest!.Reading) * 3_600_000
            / Math.Max(reading.TimeMs - carried.Newest.TimeMs, layout.TracksTransactions ? 60_000 : 1_000);
    }

    /// <summary>True for a list, and for a number that the column accepts.</summary>
    public static bool HasNumber(ReadOnlySpan<byte> json, SampleColumn column) =>
        json is [(byte)'[', ..] || !double.IsNaN(NumberOf(json, column));

    public static JsonSlice Find(SampleLayout layout, CarriedItemState sample, int slot)
    {
        var found = new JsonSlice[layout.Locator.SlotCount];
        layout.Locator.TryLocate(sample.Item.Span, found);
        return found[slot];
    }

    // The keys of a list share one time. A key whose reading is missing or zero keeps its previous reading.
    private static CarriedItemState WithoutGaps(SampleLayout layout, int column, CarriedItemState sample, CarriedItemState known)
    {
        var list = Find(layout, sample, layout.ColumnSlots[column]);
        var knownList = Find(layout, known, layout.ColumnSlots[column]);
        var item = sample.Item.Span;
        if (list.Of(item) is not [(byte)'[', ..] || knownList.Of(known.Item.Span) is not [(byte)'[', ..]) return sample;
        var elements = JsonList.Elements(list.Of(item));
        var previous = JsonList.Elements(knownList.Of(known.Item.Span));
        var filled = new ArrayBufferWriter<byte>(item.Length);
        var copied = 0;
        for (var index = 0; index < Math.Min(elements.Count, previous.Count); index++)
        {
            var element = elements[index].Shift(list.Start);
            if (NumberOf(element.Of(item), layout.Columns[column]) is not (0 or double.NaN)) continue;
            filled.Write(item[copied..element.Start]);
            filled.Write(previous[index].Shift(knownList.Start).Of(known.Item.Span));
            copied = element.Start + element.Length;
        }

        filled.Write(item[copied..]);
        return new CarriedItemState(sample) { Item = ByteString.CopyFrom(filled.WrittenSpan) };
    }

    public static double NumberOf(ReadOnlySpan<byte> json, SampleColumn column)
    {
        var number = json is [(byte)'"', ..] ? LenientNumber.Read(JsonText.Unescape(json)) : json;
        if (!Utf8Parser.TryParse(number, out double value, out _)) return double.NaN;
        if (column.Numbers is { } rules) value = rules.Apply(value, out _);
        return Math.Abs(value) > 1e100 ? double.NaN : value;
    }
}
