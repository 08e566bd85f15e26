using System.Text;
using Analytics.Actors.Core.Literals;

namespace Analytics.Actors.Tool.RecordFiles;

/// <summary>Reads the numbers of a column. The column's other values decide whether the separator in <c>1.234</c> or <c>1,234</c> is decimal.</summary>
internal sealed class NumberColumn
{
    /// <summary>True if a value has a decimal point, or commas that can only separate thousands.</summary>
    public bool ShowsPoint { get; private set; }

    /// <summary>True if a value has a decimal comma, or points that can only separate thousands.</summary>
    public bool ShowsComma { get; private set; }

    /// <summary>The first value that has two meanings.</summary>
    public (long Line, string Value)? Ambiguous { get; private set; }

    /// <summary>The decimal separator of ambiguous values.</summary>
    public char? DecimalSeparator { get; set; }

    /// <summary>Takes the evidence of a cell. Returns false if the cell is not a number.</summary>
    public bool Observe(string cell, long line)
    {
        if (!IsPlain(cell) && LenientNumber.Read(Encoding.UTF8.GetBytes(cell)) is null && !IsAmbiguous(cell)) return false;
        var last = cell.AsSpan().LastIndexOfAny('.', ',');
        if (last < 0) return true;
        if (IsAmbiguous(cell)) Ambiguous ??= (line, cell);
        else if (cell[last] == '.' == (cell.IndexOf(cell[last], StringComparison.Ordinal) == last)) ShowsPoint = true;
        else ShowsComma = true;
        return true;
    }

    /// <summary>Returns the cell as a JSON number with its exact digits, or null if it is not a number.</summary>
    public string? ToJson(string cell)
    {
        if (IsAmbiguous(cell)) cell = (cell[^4] == DecimalSeparator ? cell.Replace(',', '.') : cell.Remove(cell.Length - 4, 1)).TrimStart('+');
        return IsPlain(cell) ? cell : LenientNumber.Read(Encoding.UTF8.GetBytes(cell)) is { } number ? Encoding.ASCII.GetString(number) : null;
    }

    /// <summary>Returns true for digits that a number would not preserve: leading zeros, a plus sign, or more than a double holds.</summary>
    public static bool IsCode(string cell) =>
        (cell is ['0' or '+', _, ..] || cell.Length > 15) && AreDigits(cell.AsSpan(1));

    private static bool IsAmbiguous(string cell)
    {
        var text = cell.AsSpan(cell is ['-' or '+' or '\u2212', ..] ? 1 : 0);
        return text.Length is >= 5 and <= 7 && text[^4] is '.' or ',' && text[0] != '0' && AreDigits(text[..^4]) && AreDigits(text[^3..]);
    }

    private static bool IsPlain(string cell)
    {
        var text = cell.AsSpan(cell.StartsWith('-') ? 1 : 0);
        var point = text.IndexOf('.');
        var whole = point < 0 ? text : text[..point];
        return AreDigits(whole) && (whole.Length == 1 || whole[0] != '0') && (point < 0 || AreDigits(text[(point + 1)..]));
    }

    private static bool AreDigits(ReadOnlySpan<char> text) => !text.IsEmpty && !text.ContainsAnyExceptInRange('0', '9');
}
