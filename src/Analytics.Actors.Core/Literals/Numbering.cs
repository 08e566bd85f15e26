namespace Analytics.Actors.Core.Literals;

/// <summary>Compares the numbers that identify things in tables.</summary>
/// <remarks>People pad them with zeros, and pandas writes 1 as 1.0 if its column has empty cells.</remarks>
internal static class Numbering
{
    public static string WithoutFraction(string cell) =>
        cell is [_, .., '.', '0'] && !cell.AsSpan(0, cell.Length - 2).ContainsAnyExceptInRange('0', '9') ? cell[..^2] : cell;

    /// <summary>Returns the same text for all spellings of a whole number. Other text stays unchanged.</summary>
    public static string KeyOf(string cell)
    {
        var text = cell.AsSpan().ContainsAnyInRange('０', '９')
            ? string.Concat(cell.Select(sign => sign is >= '０' and <= '９' ? (char)(sign - '０' + '0') : sign)) : cell;
        var number = WithoutFraction(text);
        return number is ['0', _, ..] && !number.AsSpan().ContainsAnyExceptInRange('0', '9') ? number[..^1].TrimStart('0') + number[^1] : number;
    }
}
