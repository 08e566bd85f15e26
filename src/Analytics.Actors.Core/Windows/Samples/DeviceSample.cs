using System.Runtime.CompilerServices;

namespace Analytics.Actors.Core.Windows.Samples;

/// <summary>
/// An item of a view that tracks transactions, which a device passes to its own station without writing JSON. It has exactly the effect
/// of its JSON form.
/// </summary>
internal readonly record struct DeviceSample(
    ISampleFormat Format, string Device, string Key, long TimeMs, SamplePhase Phase, DeviceSampleValues Values)
{
    /// <inheritdoc cref="ISampleFormat.Write"/>
    public ReadOnlySpan<byte> ToJson() => Format.Write(this);
}

/// <summary>The values of the <see cref="ISampleFormat.Fields"/>. NaN means that a value is absent.</summary>
[InlineArray(4)]
internal struct DeviceSampleValues
{
    private double first;
}

/// <summary>Defines the JSON form of a <see cref="DeviceSample"/>.</summary>
internal interface ISampleFormat
{
    /// <summary>The item fields that hold the values.</summary>
    string[] Fields { get; }

    /// <summary>Writes the item, with 15 significant digits per value. The result is valid until the next item is written.</summary>
    ReadOnlySpan<byte> Write(scoped in DeviceSample sample);
}
