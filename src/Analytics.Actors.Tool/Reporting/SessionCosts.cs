using System.Text.Json;
using System.Text.RegularExpressions;
using Analytics.Actors.Core.Literals;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Tool.Suggest.Sessions;

namespace Analytics.Actors.Tool.Reporting;

/// <summary>Finds and reads the column of a table of sessions that has the amount which each session has cost.</summary>
internal sealed partial class SessionCosts
{
    // A larger number is no price, and sums of such numbers can overflow.
    private const double AmountMax = 1e12;

    private const Hint Parts = Hint.Energy | Hint.Idle | Hint.Time | Hint.Surcharge;

    private readonly SessionColumn? currency;

    private SessionCosts(SessionColumn column, SessionRows rows)
    {
        Column = column;
        currency = rows.Columns.Find(other => other.Has(Hint.Currency) && !other.HasFractions && other != column);
    }

    public SessionColumn Column { get; }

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

        var money = rows.Columns.Except(layout.Required).Select(column => (Column: column, Hints: HintsOf(column)))
            .Where(entry => Has(entry.Hints, Hint.Cost | Hint.Price) && !Has(entry.Hints, Hint.NotCharged | Hint.Id | Hint.Property)
                && SessionWords.EnergyScale(entry.Column.Name) is null).ToList();
        // A "price" can be that of the session or that of one kWh, and a "cost" beside other amounts can be only a part.
        var certain = money.FindAll(entry => !Has(entry.Hints, Parts)
            && (Has(entry.Hints, Hint.Total) || (money.Count == 1 && Has(entry.Hints, Hint.Cost) && !Has(entry.Hints, Hint.Price))));
        if (certain is [var (only, _)] && HasAmounts(only)) return new SessionCosts(only, rows);
        if (money.Count > 0)
        {
            rows.Doubts.Add("The report has no revenue, because no column is certainly the cost of a session. "
                + $"Pass --cost with one of {SessionRows.List(money.Select(entry => entry.Column))}, or --cost none.");
        }

        return null;

        static bool Has(Hint hints, Hint any) => (hints & any) != 0;
    }

    /// <summary>Returns null if the row has no amount.</summary>
    public SessionCost? Read(JsonElement row)
    {
        if (Column.TextOf(row) is not { } text || AmountOf(text) is not { } amount) return null;
        var named = currency?.TextOf(row) is { } name && !TimeParts.IsMissing(name) ? name : CurrencySign().Match(text).Value;
        return new SessionCost(amount, amount == 0 ? "" : named.ToUpperInvariant());
    }

    // "Cost incl. VAT" is not an amount of tax.
    private static Hint HintsOf(SessionColumn column) => SessionWords.Of(TaxRemark().Replace(column.Name, " "));

    private static bool HasAmounts(SessionColumn column) => column.Mostly(cell => AmountOf(cell) is not null);

    private static double? AmountOf(string cell) =>
        TimeParts.ReadNumber(CurrencySign().Replace(cell, "", 1).Trim()) is > -AmountMax and < AmountMax and var amount ? amount : null;

    [GeneratedRegex(@"[A-Z]{0,2}\p{Sc}|[A-Z]{3}")]
    private static partial Regex CurrencySign();

    [GeneratedRegex(@"(?<!\p{L})(?:in[ck]l|ex[ck]l|zzgl|with|before|after)\p{L}*[\W_]+\p{L}+", RegexOptions.IgnoreCase)]
    private static partial Regex TaxRemark();
}
