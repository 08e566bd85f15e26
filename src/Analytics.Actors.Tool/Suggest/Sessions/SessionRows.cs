using System.Text.Json;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Tool.RecordFiles;

namespace Analytics.Actors.Tool.Suggest.Sessions;

/// <summary>The columns that the user has named. A null property is detected.</summary>
internal sealed record SessionChoices
{
    /// <summary>The value that says that there is no such column.</summary>
    public const string None = "none";

    public static SessionChoices Detected { get; } = new();

    public string? Station { get; init; }
    public string? Gun { get; init; }
    public string? Start { get; init; }
    public string? End { get; init; }
    public string? Duration { get; init; }
    public string? Energy { get; init; }

    /// <summary>True if the user says that the rows are sessions.</summary>
    public bool AreSessions => this != Detected && Energy != None;
}

/// <summary>The rows in which sessions are sought, and the doubts that arise.</summary>
internal sealed class SessionRows
{
    private const int ColumnsMax = 300;

    /// <param name="isTable">True for the rows of a file. A Kafka topic is less likely to hold sessions, and may send a session several
    /// times.</param>
    public SessionRows(string name, IReadOnlyList<JsonElement> items, SessionChoices choices, bool isTable)
    {
        Name = name;
        Items = items;
        Choices = choices;
        IsTable = isTable;
        All = items.Select((item, index) => (item, index + 1L));
        Columns = [.. FieldProfile.Of(items).Where(found => found.IsScalar && found.Booleans == 0).Take(ColumnsMax)
            .Select(found => new SessionColumn(found.Path, isTable ? found.Path.Replace('.', '_') : FieldNameHints.Last(found.Path), items))
            .Where(column => column.Values.Count > 0)];
    }

    /// <summary>The file or the topic, for messages.</summary>
    public string Name { get; }

    public IReadOnlyList<JsonElement> Items { get; }

    /// <summary>
    /// All rows with their lines. For a long file, <see cref="Items"/> has only the last ones, and the file must still be open.
    /// </summary>
    public IEnumerable<(JsonElement Item, long Line)> All { get; init; }

    /// <summary>The path of each column of a table's header, or null if the rows have no header.</summary>
    public IEnumerable<string>? Header { get; init; }

    public SessionChoices Choices { get; }
    public bool IsTable { get; }
    public List<SessionColumn> Columns { get; }
    public int Count => Items.Count;

    /// <summary>Sentences about guesses and about implausible rows.</summary>
    public List<string> Doubts { get; } = [];

    /// <summary>Returns the column that an option names. Letter case and punctuation matter only if they distinguish columns.</summary>
    public SessionColumn Named(string option, string name) => Find(name) ?? throw new BadArgumentsException(
        $"{option} {name}: {Name} has no column with this name and with values. Its columns are {List(Columns)}.");

    public SessionColumn? Find(string name) => Columns.Find(column => column.Path == name)
        ?? (Columns.FindAll(column => TopicFields.Simplify(column.Path) == TopicFields.Simplify(name)) is [var only] ? only : null);

    /// <summary>Returns the error for a choice that the values and the names leave open.</summary>
    public BadArgumentsException Undecided(string what, string option, IEnumerable<string> candidates, string otherwise = "") =>
        new($"{Name}: cannot decide which column has {what}. The candidates are {string.Join(", ", candidates)}. Pass {option} COLUMN{otherwise}.");

    public static string List(IEnumerable<SessionColumn> columns) => string.Join(", ", columns.Select(column => column.Label));

    /// <summary>Returns the median of the values that are not null, or 0 if there are none.</summary>
    public static double Median(IEnumerable<double?> values) =>
        values.OfType<double>().Order().ToList() is [_, ..] sorted ? sorted[sorted.Count / 2] : 0;
}
