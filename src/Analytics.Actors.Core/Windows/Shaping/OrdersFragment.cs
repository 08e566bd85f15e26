using System.Buffers;
using Analytics.Actors.Core.Windows.Values;

namespace Analytics.Actors.Core.Windows.Shaping;

/// <summary>Exposes the charging orders of a closed second as one input field. The JSON list is built on demand.</summary>
/// <param name="names">An array with the field's name as its only element.</param>
/// <param name="orders">The bytes that <see cref="OrderBuffer.Share"/> returned.</param>
internal sealed class OrdersFragment(string[] names, ReadOnlyMemory<byte> orders) : InputFragment
{
    public override IReadOnlyList<string> Names => names;

    internal override long SizeBytes => orders.Length;

    public override ReadOnlyMemory<byte> GetJson(string name)
    {
        if (name != names[0]) return default;
        // The capacity is enough, because one comma replaces each order's tag and length, which take at least two bytes.
        var json = new ArrayBufferWriter<byte>(orders.Length + 2);
        WriteJson(name, json);
        return json.WrittenMemory;
    }

    public override void WriteJson(string name, IBufferWriter<byte> destination)
    {
        if (name != names[0]) return;
        destination.Write("["u8);
        for (var rest = orders; !rest.IsEmpty;)
        {
            destination.Write(OrderBuffer.TakeFirst(ref rest).Span);
            if (!rest.IsEmpty) destination.Write(","u8);
        }

        destination.Write("]"u8);
    }

    public override bool TryGetSeries(string name, out NumericSeries series) => SeriesParser.TryParse(GetJson(name).Span, out series);
}
