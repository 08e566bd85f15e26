using System.Buffers.Text;
using System.Text;
using System.Text.Json;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Records.Json;

namespace Analytics.Actors.Core.Windows.Validation;

/// <summary>
/// The numbered positions of a tariff item (<c>feeNo1</c>, <c>feeNo2</c>, ...). They divide the day into equal parts, so the number of
/// positions decides which time of day each price applies to.
/// </summary>
/// <param name="Highest">The highest position that has a value; 0 if none has.</param>
/// <param name="Count">How many positions have a value.</param>
internal readonly record struct TariffPositions(int Highest, int Count)
{
    /// <summary>The item has prices for most of a day, and ends where a known division of the day ends.</summary>
    public bool IsWholeDay => IsDivision(Highest) && Count > Highest / 2;

    /// <summary>Hours, half hours, and 15, 10, 5 or 1 minutes.</summary>
    public static bool IsDivision(int count) => count is 24 or 48 or 96 or 144 or 288 or 1440;

    /// <summary>Empty where the topic's declared count is not a division of the day: then only the declared positions are read.</summary>
    public static TariffPositions Of(WindowPlan plan, ReadOnlySpan<byte> item)
    {
        if (!IsDivision(plan.TariffSlots.Length)) return default;
        var highest = 0;
        var count = 0;
        for (var members = Members(plan, item); members.MoveNext();)
        {
            if (members.HasValue && NumberOf(plan, members.Name) is > 0 and var number)
            {
                highest = Math.Max(highest, number);
                count++;
            }
        }

        return new TariffPositions(highest, count);
    }

    /// <summary>The position that a field name stands for; 0 for any other name.</summary>
    public static int NumberOf(WindowPlan plan, ReadOnlySpan<byte> quotedName)
    {
        var name = JsonText.Unescape(quotedName);
        var prefix = plan.TariffPrefix;
        if (name.Length <= prefix.Length || !(name.StartsWith(prefix) || Ascii.EqualsIgnoreCase(name[..prefix.Length], prefix))) return 0;
        var digits = name[prefix.Length..];
        return digits[0] is > (byte)'0' and <= (byte)'9' && Utf8Parser.TryParse(digits, out int number, out var read)
            && read == digits.Length ? number : 0;
    }

    /// <summary>The values of the positions 1 to <paramref name="count"/> as a JSON list. An absent position is null.</summary>
    public static byte[] List(WindowPlan plan, ReadOnlySpan<byte> item, int count)
    {
        var values = new byte[]?[count];
        for (var members = Members(plan, item); members.MoveNext();)
        {
            if (NumberOf(plan, members.Name) is > 0 and var number && number <= count) values[number - 1] = members.Value.ToArray();
        }

        var list = new JsonBuilder(count * 8).StartList();
        foreach (var value in values) list.Value(value ?? JsonText.Null);
        return list.EndList().ToArray();
    }

    /// <summary>
    /// Rejects an item whose positions cannot be placed in the day, and warns about one that differs from the declaration.
    /// </summary>
    public static Rejection? Check(WindowContext context, ReadOnlySpan<byte> item)
    {
        var positions = Of(context.Plan, item);
        var tariff = context.Topic.Tariff!;
        if (positions.Highest == 0 || positions.Highest == tariff.Count) return null;
        if (positions.Highest > tariff.Count && !positions.IsWholeDay)
            return new Rejection("tariff-positions",
                $"The tariff has {positions.Count} positions up to {tariff.Prefix}{positions.Highest}, but the topic declares {tariff.Count}. "
                    + "The length of a position is unknown. Send 24, 48, 96, 144, 288 or 1440 positions for a day.");
        // In mode merge a few positions are an ordinary update.
        if (!positions.IsWholeDay && context.Topic.Mode == Pipeline.UpdateMode.Merge) return null;
        context.Times.Warn().OtherPositions = positions.IsWholeDay
            ? $"had {positions.Highest} tariff positions instead of the declared {tariff.Count}, so the day is divided into {positions.Highest} parts"
            : $"had tariff positions only up to {tariff.Prefix}{positions.Highest} of {tariff.Count}, so the rest of the day has no price";
        return null;
    }

    private static ItemFields Members(WindowPlan plan, ReadOnlySpan<byte> item) =>
        new(plan.TariffParent is not { } parent ? item : parent.First(item) is { Kind: JsonTokenType.StartObject } found
            ? found.Of(item) : default);
}
