using System.Text.Json;
using Analytics.Actors.Core.Literals;
using Analytics.Actors.Core.Times;

namespace Analytics.Actors.Tool.Suggest.Sessions;

/// <summary>
/// A time of each session: one column, or a value that is computed from columns. It gives the same times as its expression does.
/// </summary>
internal sealed class SessionTime
{
    private readonly Func<JsonElement, string?> textOf;
    private readonly SessionRows rows;

    private SessionTime(SessionRows rows, string label, string expression, SessionColumn[] columns, Func<JsonElement, string?> textOf)
    {
        this.rows = rows;
        Label = label;
        Expression = expression;
        Columns = columns;
        this.textOf = textOf;
    }

    public string Label { get; }

    /// <summary>The JMESPath expression that gives the time of an item.</summary>
    public string Expression { get; }

    public IReadOnlyList<SessionColumn> Columns { get; }

    /// <summary>A sentence about a guess on which this time depends, or null.</summary>
    public string? Doubt { get; private init; }

    /// <summary>The path of the time in an item, or null if it is computed.</summary>
    public string? Path => Columns is [var only] ? only.Path : null;

    public Hint Role => Columns.Select(column => column.Role).FirstOrDefault(role => role != Hint.None);

    /// <summary>The time of each row, in UTC or in a zone that is not known yet.</summary>
    public long?[] Values => field ??= [.. rows.Items.Select(item => Read(item)?.Ms)];

    /// <summary>True if all times are at midnight.</summary>
    public bool IsDate => rows.Items.Select(textOf).OfType<string>().All(text =>
        TimeParts.Read(text, out var offsetMs) is not { } time || (time.Ms + offsetMs) % Milliseconds.DayMs == 0);

    public static SessionTime Of(SessionRows rows, SessionColumn column) =>
        new(rows, column.Label, column.Expression, [column], column.TextOf);

    public static SessionTime OnDate(SessionRows rows, SessionColumn date, SessionColumn clock) =>
        new(rows, $"{date.Label} + {clock.Label}", $"date_time({date.Expression}, {clock.Expression})", [date, clock],
            item => date.TextOf(item) is { } day && clock.TextOf(item) is { } time ? Format(TimeParts.OnDate(day, time)) : null);

    /// <summary>Returns the first time after this time that has the time of day in a column.</summary>
    public SessionTime Next(SessionColumn clock) =>
        new(rows, $"{clock.Label} on the day of the start or the next day", $"next_time({Expression}, {clock.Expression})",
            [.. Columns, clock],
            item => textOf(item) is { } from && clock.TextOf(item) is { } time ? Format(TimeParts.Next(from, time)) : null);

    /// <summary>Returns this time plus or minus the duration in a column.</summary>
    public SessionTime Shift(SessionColumn duration, string unit, bool isForward, string? doubt = null) => new(
        rows, $"{Label} {(isForward ? '+' : '-')} {duration.Label}{(duration.IsNumeric ? $" in {unit}" : "")}",
        $"add_seconds({Expression}, {(isForward ? "" : "`0` - ")}to_seconds({duration.Expression}, '{unit}'))", [.. Columns, duration],
        item => Read(item) is { } from && duration.TextOf(item) is { } text && TimeParts.Seconds(text, unit) is { } seconds
            ? Format(TimeParts.Add(from, isForward ? seconds : -seconds))
            : null) { Doubt = doubt };

    /// <summary>Returns this time, or another time in the rows that lack this time.</summary>
    /// <remarks>The time functions return null for a placeholder such as NA or 0000-00-00, which the operator || would keep.</remarks>
    public SessionTime Or(SessionTime other) => new(
        rows, $"{Label}, else {other.Label}", $"{(Path is null ? Expression : $"add_seconds({Expression}, `0`)")} || {other.Expression}",
        [.. Columns, .. other.Columns],
        item => textOf(item) is { } text && !TimeParts.IsMissing(text) && !TimeParts.IsUnset(text)
            ? text : other.textOf(item)) { Doubt = Doubt };

    public bool Has(Hint any) => Columns.Any(column => column.Has(any));

    /// <summary>Returns null if the item has no valid time.</summary>
    public ParsedTime? Read(JsonElement item) =>
        textOf(item) is { } text && TimeParts.Read(text, out _) is { Ms: >= Milliseconds.DayMs } time ? time : null;

    /// <summary>Returns the milliseconds from this time to another time, for the rows that have both.</summary>
    public List<long> LengthsTo(SessionTime end) => [.. Values.Zip(end.Values, (from, to) => to - from).OfType<long>()];

    private static string? Format(ParsedTime? time) => time is { } known ? TimeParts.Format(known) : null;
}
