using System.Buffers;

namespace Analytics.Actors.Core.Windows;

/// <summary>The orders of a closed second as one input member. The list is made for those who ask for it.</summary>
/// <param name="names">The one name of the member.</param>
/// <param name="orders">See <see cref="OrderBuffer.Share"/>.</param>
internal sealed class OrdersFragment(string[] names, ReadOnlyMemory<byte> orders) : InputFragment
{
    public override IReadOnlyList<string> Names => names;

    public override ReadOnlyMemory<byte> GetJson(string name)
    {
        if (name != names[0]) return default;
        // Each order loses its tag and length, of at least two bytes, and gets a comma.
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
