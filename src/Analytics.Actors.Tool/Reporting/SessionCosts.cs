using System.Globalization;
using System.Text.Json;
using Analytics.Actors.Core.Literals;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Tool.Suggest.Sessions;

namespace Analytics.Actors.Tool.Reporting;

/// <summary>Finds and reads the column of a table of sessions that has the amount which each session has cost.</summary>
internal sealed class SessionCosts
{
    // A larger number is no price, and sums of such numbers can overflow.
    private const double AmountMax = 1e12;

    private readonly SessionColumn? currency;
    private readonly SortedSet<string> currencies = new(StringComparer.OrdinalIgnoreCase);
    private readonly SortedSet<string> signs = new(StringComparer.Ordinal);

    private SessionCosts(SessionColumn column, SessionRows rows)
    {
        Column = column;
        currency = rows.Columns.Find(other => other.Has(Hint.Currency) && !other.IsNumeric);
    }

    public SessionColumn Column { get; }

    /// <summary>The currencies of the amounts that were read, if there are several. Their sum is then meaningless.</summary>
    public IEnumerable<string>? MixedCurrencies => currencies.Count > 1 ? currencies : signs.Count > 1 ? signs : null;

    /// <summary>
    /// Returns null if the table has no such column, or if the choice is open. The layout's doubts then name the candidates.
    /// </summary>
    /// <param name="chosen">The value of <c>--cost</c>.</param>
    /// <exception cref="BadArgumentsException">The chosen column does not exist or has no amounts.</exception>
    public static SessionCosts? Find(SessionLayout layout, string? chosen)
    {
        var rows = layout.Rows;
        if (chosen == SessionChoices.None) return null;
        if (chosen is not null)
        {
            var named = rows.Named("--cost", chosen);
            return HasAmounts(named) ? new SessionCosts(named, rows)
                : throw new BadArgumentsException(
                    $"--cost {chosen}: The column has no amounts, such as 5.91 or $5.91. Pass another column.");
        }

        var candidates = rows.Columns.Except(layout.Required).Where(column => column.Has(Hint.Cost | Hint.Price)
            && !column.Has(Hint.NotCharged | Hint.Id | Hint.Property) && SessionWords.EnergyScale(column.Name) is null
            && HasAmounts(column))
            .ToList();
        // A "price" can be that of the session or that of one kWh.
        var certain = candidates.FindAll(column => column.Has(Hint.Total) || (column.Has(Hint.Cost) && !column.Has(Hint.Price)));
        if (certain.FindAll(column => column.Has(Hint.Total)) is [_, ..] totals) certain = totals;
        if (certain is [var only] && (only.Has(Hint.Total) || !only.Has(Hint.Energy | Hint.Idle | Hint.Time | Hint.Surcharge)))
            return new SessionCosts(only, rows);
        if (candidates.Count > 0)
            rows.Doubts.Add($"The report has no revenue. If {SessionRows.List(candidates)} has the cost of a session, pass --cost COLUMN.");
        return null;
    }

    /// <summary>Returns null if the row has no amount.</summary>
    public double? Read(JsonElement row)
    {
        if (Column.TextOf(row) is not { } text || AmountOf(text) is not { } amount) return null;
        if (amount == 0) return 0;
        if (string.Concat(text.Where(IsCurrencySign)) is { Length: > 0 } sign) signs.Add(sign);
        if (currency?.TextOf(row) is { } name && !TimeParts.IsMissing(name)) currencies.Add(name);
        return amount;
    }

    private static bool HasAmounts(SessionColumn column) => column.Mostly(cell => AmountOf(cell) is not null);

    private static bool IsCurrencySign(char sign) => char.GetUnicodeCategory(sign) == UnicodeCategory.CurrencySymbol;

    private static double? AmountOf(string cell) =>
        TimeParts.ReadNumber(string.Concat(cell.Where(sign => !IsCurrencySign(sign))).Trim()) is > -AmountMax and < AmountMax and var amount
            ? amount
            : null;
}
