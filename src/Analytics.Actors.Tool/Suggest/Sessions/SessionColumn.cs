using System.Text.Json;
using Analytics.Actors.Core.Literals;
using Analytics.Actors.Tool.RecordFiles;

namespace Analytics.Actors.Tool.Suggest.Sessions;

/// <summary>A column of a table, or a field of items, with its value in each row.</summary>
internal sealed class SessionColumn
{
    private const int ProbedMax = 300;

    private readonly Hint hints;

    /// <param name="name">The part of the path that describes the values.</param>
    public SessionColumn(string path, string name, IEnumerable<JsonElement> items)
    {
        Path = path;
        Name = name;
        // The id of a nested object, such as location.id, identifies that object.
        hints = SessionWords.Of(name) is var own && own == Hint.Id ? SessionWords.Of(path) : own;
        Cells = [.. items.Select(TextOf)];
        Values = [.. Cells.OfType<string>().Where(cell => !TimeParts.IsMissing(cell))];
    }

    public string Path { get; }
    public string Name { get; }

    /// <summary>The name for messages.</summary>
    public string Label => $"\"{TableColumn.Shorten(Path)}\"";

    public string Expression => JmesText.Path(Path);

    /// <summary>One entry per row. It is null if the row has no value.</summary>
    public string?[] Cells { get; }

    /// <summary>The cells that are neither absent nor placeholders.</summary>
    public List<string> Values { get; }

    public HashSet<string> Distinct => field ??= [.. Values];

    public double?[] Numbers => field ??= Array.ConvertAll(Cells, cell => cell is null ? null : TimeParts.ReadNumber(cell));

    public bool IsNumeric => Mostly(cell => TimeParts.ReadNumber(cell) is not null);

    public bool HasFractions => IsNumeric && Numbers.Any(number => number is { } value && !double.IsInteger(value));

    /// <summary>The start, the stop or neither.</summary>
    public Hint Role => hints & (Hint.Start | Hint.Stop);

    /// <summary>Returns true if the name has one of these meanings.</summary>
    public bool Has(Hint any) => (hints & any) != 0;

    /// <summary>Returns true if four of five values pass a test. It probes values from all parts of the column.</summary>
    public bool Mostly(Func<string, bool> test)
    {
        var probed = Values.Where((_, index) => index % (Values.Count / ProbedMax + 1) == 0).ToList();
        return probed.Count > 0 && probed.Count(test) * 5 >= probed.Count * 4;
    }

    public string? TextOf(JsonElement item) => FieldProfile.At(item, Path)?.ToString().Trim() is { Length: > 0 } text ? text : null;

    public double? NumberOf(JsonElement item) => TextOf(item) is { } text ? TimeParts.ReadNumber(text) : null;
}
