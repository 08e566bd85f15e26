using System.Globalization;

namespace Analytics.Actors.Tool.RecordFiles.Workbooks;

/// <summary>Converts between an address such as <c>B7</c> and a 0-based column with a 1-based line.</summary>
internal static class CellAddress
{
    public const int ColumnsMax = 16_384;

    private const int Radix = 26;

    /// <summary>Returns null if the text is not an address.</summary>
    public static (int Column, int Line)? Parse(ReadOnlySpan<char> address)
    {
        var length = address.IndexOfAnyInRange('0', '9');
        if (length is < 1 or > 3 || !int.TryParse(address[length..], CultureInfo.InvariantCulture, out var line)) return null;
        var column = 0;
        foreach (var sign in address[..length])
        {
            if (!char.IsAsciiLetter(sign)) return null;
            column = column * Radix + char.ToUpperInvariant(sign) - 'A' + 1;
        }

        return (column - 1, line);
    }

    public static string Format(int column, int line) => string.Create(CultureInfo.InvariantCulture, $"{NameOf(column)}{line}");

    private static string NameOf(int column) => column < 0 ? "" : $"{NameOf(column / Radix - 1)}{(char)('A' + column % Radix)}";
}
