using System.Globalization;
using System.Numerics;
using System.Text.Json;
using System.Xml;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Windows;
using Analytics.Actors.Core.Windows.Values;

namespace Analytics.Actors.Modules.Code.Plain.Binding;

/// <summary>Reads a number, a text, a boolean or a time.</summary>
/// <param name="convert">Returns null if the value does not fit.</param>
/// <param name="sources">The declared types whose values can fit.</param>
internal sealed class ScalarReader(Type type, Func<JsonElement, object?> convert, params FieldType[] sources) : ValueReader(type)
{
    // A time can be Unix time.
    private static readonly FieldType[] Numbers = [FieldType.Number, FieldType.Time];
    private static readonly FieldType[] Texts = [.. Numbers, FieldType.Text, FieldType.LocalTime];

    private static readonly Dictionary<Type, ScalarReader> All = new ScalarReader[]
    {
        Number<double>(), Number<float>(), Number<decimal>(), Number<long>(), Number<int>(), Number<short>(), Number<byte>(),
        Number<ulong>(), Number<uint>(), Number<ushort>(), Number<sbyte>(),
        new(typeof(bool), value => value.ValueKind is JsonValueKind.True or JsonValueKind.False ? value.GetBoolean() : null, FieldType.Boolean),
        // Producers write the number of a gun with or without quotes.
        new(typeof(string), value => value.ValueKind is JsonValueKind.String or JsonValueKind.Number ? value.ToString() : null, Texts),
        new(typeof(DateTime), value => ReadTime(value), Texts) { IsTime = true },
        new(typeof(DateTimeOffset), value => ReadInstant(value), [.. Numbers, FieldType.Text]) { IsTime = true },
        new(typeof(DateOnly), value => ReadDay(value), Texts) { IsTime = true },
        new(typeof(TimeSpan), value => ReadDuration(value), FieldType.Text),
    }.ToDictionary(reader => reader.Type);

    private bool IsTime { get; init; }

    public static ScalarReader? Find(Type type) => All.GetValueOrDefault(type);

    public override object? Read(InputFragment fragment, string name)
    {
        if (Type != typeof(double) || fragment.GetJson(name).Span is not ([(byte)'-' or (>= (byte)'0' and <= (byte)'9'), ..] and var json))
            return base.Read(fragment, name);
        var number = SeriesParser.Read(json);
        return double.IsFinite(number) ? number : base.Read(fragment, name);
    }

    public override bool Accepts(InputField field) => field.ListDepth == 0 && (field.Type == FieldType.Any || sources.Contains(field.Type));

    protected override object? Convert(JsonElement value)
    {
        if (convert(value) is { } converted) return converted;
        var isPlaceholder = IsTime && PayloadTime.IsNone(value);
        return isPlaceholder ? null : throw BindingException.WrongType(value, Type);
    }

    // An integer type accepts 3.0, as Python writes it, but not 3.5.
    private static ScalarReader Number<T>() where T : INumber<T> => new(typeof(T), value =>
    {
        var text = System.Runtime.InteropServices.JsonMarshal.GetRawUtf8Value(value);
        return T.TryParse(text, NumberStyles.Float, CultureInfo.InvariantCulture, out var number) && T.IsFinite(number) ? number : null;
    }, Numbers);

    // The time zone of the machine must never apply.
    private static DateTime? ReadTime(JsonElement value)
    {
        if (value.ValueKind != JsonValueKind.String || !value.TryGetDateTime(out var exact)) return PayloadTime.Read(value);
        return exact.Kind == DateTimeKind.Local ? value.GetDateTimeOffset().UtcDateTime : exact;
    }

    private static DateTimeOffset? ReadInstant(JsonElement value)
    {
        if (ReadTime(value) is not { } time) return null;
        if (time.Kind != DateTimeKind.Utc) throw new BindingException("is a local time without a UTC offset. Declare it as DateTime");
        var hasOffset = DateTimeOffset.TryParse(value.ToString(), CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal, out var written);
        return new DateTimeOffset(time).ToOffset(hasOffset ? written.Offset : TimeSpan.Zero);
    }

    // Midnight is that of the written offset. In UTC, it can belong to another day.
    private static DateOnly? ReadDay(JsonElement value)
    {
        var time = ReadTime(value);
        var written = time is { Kind: DateTimeKind.Utc } ? ReadInstant(value)?.DateTime : time;
        return written is { TimeOfDay.Ticks: 0 } midnight ? DateOnly.FromDateTime(midnight) : null;
    }

    // C# modules write 01:30:00, and Python modules write P0DT1H30M0S. A bare number has no unit.
    private static TimeSpan? ReadDuration(JsonElement value)
    {
        if (value.ValueKind != JsonValueKind.String || value.GetString() is not { } text) return null;
        if (text.Contains(':', StringComparison.Ordinal)) return TimeSpan.TryParseExact(text, "c", CultureInfo.InvariantCulture, out var span) ? span : null;
        try
        {
            // As in pandas, only the days of a negative duration have a sign.
            return text.Split('T') is [['P', '-', .. var days], var rest]
                ? XmlConvert.ToTimeSpan($"PT{rest}") - XmlConvert.ToTimeSpan($"P{days}") : XmlConvert.ToTimeSpan(text);
        }
        catch (Exception wrong) when (wrong is FormatException or OverflowException)
        {
            return null;
        }
    }
}
