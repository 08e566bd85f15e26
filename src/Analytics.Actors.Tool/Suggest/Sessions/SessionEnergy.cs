using System.Text.Json;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Tool.RecordFiles;
using static Analytics.Actors.Core.Times.Milliseconds;

namespace Analytics.Actors.Tool.Suggest.Sessions;

/// <summary>The energy of each session: one column, or the difference between two meter readings.</summary>
/// <param name="First">The meter reading at the start, if <paramref name="Column"/> is the reading at the end.</param>
/// <param name="Scale">The factor to kWh.</param>
internal sealed record SessionEnergy(SessionColumn Column, SessionColumn? First = null, double Scale = 1)
{
    // A typical session does not reach this number in kWh, so the unit must be Wh.
    private const double TypicalKwhMax = 400;

    public string Label => First is null ? Column.Label : $"{Column.Label} - {First.Label}";

    public string Unit => Scale switch { < 1 => "Wh", > 1 => "MWh", _ => "kWh" };

    /// <summary>The path of the energy in an item, or null if it is computed.</summary>
    public string? Path => First is null ? Column.Path : null;

    public string Expression => First is null ? Column.Expression : $"to_number({Column.Expression}) - to_number({First.Expression})";

    public IEnumerable<SessionColumn> Columns => First is null ? [Column] : [Column, First];

    /// <summary>Returns null if the item has no energy.</summary>
    public double? KwhOf(JsonElement item) => (Column.NumberOf(item) - (First is null ? 0 : First.NumberOf(item))) * Scale;

    /// <summary>Returns true if a column is named as an energy.</summary>
    public static bool IsNamed(SessionColumn column) => !column.Has(Hint.NotDelivered | Hint.Property | Hint.Id)
        && (ChargingHints.IsEnergy(column.Name) || (column.Has(Hint.Energy | Hint.Meter) && !column.Has(Hint.Time | Hint.Duration)));

    /// <summary>Returns null if no column can be the energy.</summary>
    /// <exception cref="BadArgumentsException">Several columns are plausible.</exception>
    public static SessionEnergy? Find(SessionRows rows, SessionSpan span)
    {
        var free = rows.Columns.Except(span.Columns).ToList();
        var found = rows.Choices.Energy is { } name ? Chosen(rows, name) : ByName(rows, free) ?? ByReadings(rows, free) ?? ByValues(rows, span, free);
        return found is null ? null : found with { Scale = found.FindScale(rows) };
    }

    // Two meter readings are joined by a minus sign.
    private static SessionEnergy Chosen(SessionRows rows, string name)
    {
        var pairs = Enumerable.Range(0, name.Length).Where(index => name[index] == '-')
            .Select(index => (Last: rows.Find(name[..index].Trim()), First: rows.Find(name[(index + 1)..].Trim())));
        var energy = rows.Find(name) is null && pairs.FirstOrDefault(pair => pair is (not null, not null)) is ({ } last, { } first)
            ? new SessionEnergy(last, first)
            : new SessionEnergy(rows.Named("--energy", name));
        return energy.Columns.FirstOrDefault(column => !column.IsNumeric) is { } text ? throw NoNumbers(rows, text) : energy;
    }

    // SteVe names the meter readings start_value and stop_value.
    private static SessionEnergy? ByReadings(SessionRows rows, List<SessionColumn> free)
    {
        var readings = free.FindAll(column => column.IsNumeric && !column.Has(Hint.NotDelivered | Hint.Time | Hint.Calendar | Hint.Id)
            && ChargingHints.Has(column.Name, "value", "reading"));
        var (first, last) = (readings.Find(column => column.Role == Hint.Start), readings.Find(column => column.Role == Hint.Stop));
        if (!rows.IsTable || first is null || last is null) return null;
        rows.Doubts.Add($"No name suggests an energy. {first.Label} and {last.Label} are read as meter readings.");
        return new SessionEnergy(last, first);
    }

    private static SessionEnergy? ByName(SessionRows rows, List<SessionColumn> free)
    {
        var named = free.FindAll(IsNamed);
        var numbers = named.FindAll(column => column.IsNumeric);
        var (first, last) = (numbers.Find(column => column.Role == Hint.Start), numbers.Find(column => column.Role == Hint.Stop));
        var hasReadings = first is not null && last is not null;
        var amounts = numbers.FindAll(column => column.Role == Hint.None || (!hasReadings && !column.Has(Hint.Meter)));
        Prefer(column => !column.Has(Hint.Meter));
        if (hasReadings && amounts.TrueForAll(column => column.Has(Hint.Meter))) return new SessionEnergy(last!, first);
        if (amounts.Count == 0)
            return rows.IsTable && named.Find(column => column.Has(Hint.Energy) && !column.IsNumeric) is { } text ? throw NoNumbers(rows, text) : null;

        Prefer(column => column.Values.Count * 2 > rows.Count && column.Numbers.Any(number => number > 0));
        Prefer(column => amounts.Count > 2 && IsSum(column, amounts));
        if (amounts.Skip(1).All(column => AreProportional(amounts[0].Numbers, column.Numbers))) return new SessionEnergy(amounts[0]);
        var all = amounts;
        Prefer(column => column.Has(Hint.Total));
        if (amounts.Count > 1 && rows.IsTable) throw rows.Undecided("the energy", "--energy", amounts.Select(column => column.Label));
        rows.Doubts.Add($"The energy could also be {SessionRows.List(all.Where(column => column != amounts[0]))}.");
        return new SessionEnergy(amounts[0]);

        void Prefer(Predicate<SessionColumn> test) => amounts = amounts.FindAll(test) is [_, ..] better ? better : amounts;
    }

    private static SessionEnergy? ByValues(SessionRows rows, SessionSpan span, List<SessionColumn> free)
    {
        if (!rows.IsTable) return null;
        double?[] hours = [.. span.Start.Values.Zip(span.End.Values, (start, end) => (double?)(end - start) / HourMs)];
        const Hint Others = Hint.NotDelivered | Hint.Property | Hint.Unrelated | Hint.Calendar | Hint.Id | Hint.Station | Hint.Site | Hint.Charger | Hint.Gun
            | Hint.Session | Hint.Time | Hint.Duration | Hint.Meter | Hint.Start | Hint.Stop;
        var candidates = free.FindAll(column => !column.Has(Others) && column.IsNumeric && MayBeEnergy(column, hours));
        // An energy in kWh has decimal places, and an energy in Wh is large.
        if (candidates.FindAll(column => column.HasFractions || SessionRows.Median(column.Numbers) > TypicalKwhMax) is [_, ..] likely) candidates = likely;
        if (candidates.Count > 1)
            throw rows.Undecided("the energy", "--energy", candidates.Select(column => column.Label), ", or --energy none if the rows are not sessions");
        if (candidates is not [var only]) return null;
        rows.Doubts.Add($"No name suggests an energy. {only.Label} is the only column with plausible values. "
            + "If the rows are not sessions, pass --energy none.");
        return new SessionEnergy(only);
    }

    private static bool MayBeEnergy(SessionColumn column, double?[] hours)
    {
        var values = column.Numbers.OfType<double>().Order().ToList();
        var scale = values[values.Count / 2] > TypicalKwhMax ? 0.001 : 1;
        // Ids and meter readings differ little compared with their size, and row numbers have no gaps.
        var isSpread = values[values.Count * 9 / 10] >= 1.2 * values[values.Count / 10];
        var isRowNumber = !column.HasFractions && column.Distinct.Count == values.Count && values[^1] - values[0] < 1.5 * values.Count;
        return values.Count * 2 > hours.Length && values[values.Count / 10] >= 0 && isSpread && !isRowNumber
            && column.Distinct.Count >= Math.Min(20, values.Count / 2) && values[values.Count / 2] * scale is >= 0.5 and <= TypicalKwhMax
            && SessionRows.Median(column.Numbers.Zip(hours, (amount, time) => time > 0 ? amount * scale / time : null)) is >= 0.1 and <= 400
            && !IsLength(column.Numbers, hours);
    }

    private static bool IsLength(double?[] numbers, double?[] hours) => Array.Exists([1.0, 60, 3_600, 3_600_000],
        perHour => SessionRows.Median(numbers.Zip(hours, (number, time) => number / perHour - time).Select(off => off * off)) < 1.0 / 900);

    private static bool AreProportional(double?[] one, double?[] other)
    {
        var ratios = one.Zip(other, (left, right) => right > 0 ? left / right : null).OfType<double>().ToList();
        return ratios.Count > 0
            && Array.Exists([1, 1000, 0.001], factor => ratios.Count(ratio => Math.Abs(ratio / factor - 1) < 0.01) * 10 >= ratios.Count * 9);
    }

    // Some tables divide the energy into tariff periods.
    private static bool IsSum(SessionColumn total, List<SessionColumn> all) => AreProportional(
        total.Numbers, [.. total.Numbers.Select((_, row) => all.Where(part => part != total).Sum(part => part.Numbers[row]))]);

    private static BadArgumentsException NoNumbers(SessionRows rows, SessionColumn column) => new(
        $"{rows.Name}: column {column.Label}: \"{TableColumn.Shorten(column.Cells.Where((_, row) => column.Numbers[row] is null).OfType<string>().First())}\" "
        + "is not a number. Remove units from the cells, or pass --energy with another column.");

    // A unit in the name wins over a column of units, which wins over the size.
    private double FindScale(SessionRows rows)
    {
        if (SessionWords.EnergyScale(Column.Name) is { } named) return named;
        var units = rows.Columns.Find(column => ChargingHints.Has(column.Path, "unit", "units", "uom") && column.Distinct.Any(ChargingHints.IsEnergy));
        if (units?.Distinct.ToList() is [var only] && ChargingHints.ScaleOf(only) is { } stated) return stated;
        if (units is { Distinct.Count: > 1 })
            rows.Doubts.Add($"{units.Label} has several units. Convert them {(rows.IsTable ? "to one unit in the file" : "in a \"transform\"")}.");
        var isLarge = SessionRows.Median(rows.Items.Select(KwhOf).Where(amount => amount > 0)) > TypicalKwhMax;
        rows.Doubts.Add($"{Label} is read as {(isLarge ? "Wh" : "kWh")} because of its size. "
            + (rows.IsTable ? "Add the unit to its name if that is wrong." : "Check \"scale\"."));
        return isLarge ? 0.001 : 1;
    }
}
