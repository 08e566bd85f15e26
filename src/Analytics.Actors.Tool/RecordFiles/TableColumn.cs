using System.Text;
using System.Text.Json;
using Analytics.Actors.Core.Literals;
using Analytics.Actors.Core.Records.Lenient;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Texts;

namespace Analytics.Actors.Tool.RecordFiles;

/// <summary>Converts the cells of one column to JSON. It sees the whole column first, so that all cells get the same type and notation.</summary>
/// <param name="isRead">True if the values can reach a module. Otherwise, ambiguous values are no error and stay text.</param>
internal sealed class TableColumn(ITable table, int index, TopicField field, bool isRead, FileSettings settings)
{
    private readonly CellType type = table.Columns[index].Type;
    private bool mayBeNumbers = true, mayBeTimes = true, mayBeBooleans = true;
    private (long Line, string Value)? firstInvalid;
    private long invalidCount, timeCount, otherCount;

    public int Index => index;
    public string Name => table.Columns[index].Name;
    public TopicField Field => @field;
    public NumberColumn Numbers { get; } = new();
    public TimeColumn Times { get; } = new(settings.IsDayFirst);

    /// <summary>True if the column holds numbers, so that its notation is evidence for other columns.</summary>
    public bool IsNumeric => @field.Kind == FieldKind.Number || (@field.Kind == FieldKind.Inferred && type == CellType.Unknown && mayBeNumbers);

    /// <summary>True if a declaration or its transform names the column.</summary>
    public bool IsDeclared { get; init; }

    /// <summary>True if a cell holds a list.</summary>
    public bool HasLists { get; private set; }

    public void Observe(string cell, long line)
    {
        if (cell.Length == 0) return;
        if (cell[0] == '[' && (type == CellType.Json || Nested(cell) is not null)) HasLists = true;
        else if (field.Kind == FieldKind.Time) NoteInvalid(!Times.Observe(cell, line), cell, line);
        else if (field.Kind == FieldKind.Id && CsvText.IsRounded(cell))
            throw Error(line, $"the id {cell} has been rounded, as spreadsheets do with long numbers. Format the column as text, and enter the ids again.");
        else if (type == CellType.Json) return;
        else if (field.Kind == FieldKind.Number) NoteInvalid(!Numbers.Observe(cell, line), cell, line);
        else if (field.Kind == FieldKind.Inferred && (mayBeNumbers || mayBeTimes || mayBeBooleans) && !IsPlaceholder(cell))
        {
            mayBeNumbers = mayBeNumbers && type == CellType.Unknown && !NumberColumn.IsCode(cell) && Numbers.Observe(cell, line);
            mayBeBooleans = mayBeBooleans && type == CellType.Unknown && bool.TryParse(cell, out _);
            if (mayBeTimes && Times.Observe(cell, line)) timeCount++;
            // A few invalid cells must not keep the other times of the column in a notation that nodes cannot read.
            else mayBeTimes &= ++otherCount <= 20 + timeCount / 10;
        }
    }

    /// <summary>Decides the notation after all cells have been observed, and warns about invalid cells.</summary>
    /// <param name="tableSeparator">The decimal separator that the numbers of the whole table show, or null.</param>
    /// <exception cref="BadArgumentsException">The notation is ambiguous, or a column of times contains no time.</exception>
    public void Decide(char? tableSeparator)
    {
        if (IsNumeric && Numbers.Ambiguous is var (line, value))
        {
            var own = Numbers.ShowsPoint == Numbers.ShowsComma ? (char?)null : Numbers.ShowsPoint ? '.' : ',';
            var usual = table.SuggestsDecimalPoint && value[^4] == '.' && !Numbers.ShowsComma ? '.' : (char?)null;
            Numbers.DecimalSeparator = settings.DecimalSeparator ?? own ?? tableSeparator ?? usual;
            if (Numbers.DecimalSeparator is null && isRead)
            {
                throw Error(line, $"the number \"{value}\" can mean {value.Replace(',', '.')} or {value.Remove(value.Length - 4, 1)}, and the other rows "
                    + "do not show which. Pass --decimal point or --decimal comma.");
            }

            mayBeNumbers &= Numbers.DecimalSeparator is not null;
        }

        mayBeTimes &= otherCount * 10 <= timeCount;
        var isUsedAsTimes = field.Kind == FieldKind.Time || (IsDeclared && mayBeTimes);
        if (Times.Problem is var (problemLine, problem))
        {
            if (field.Kind == FieldKind.Time) throw Error(problemLine, problem);
            if (isUsedAsTimes) settings.Error.WriteLine(Error(problemLine, problem).Message);
            mayBeTimes = false;
        }

        if (isUsedAsTimes && Times.TooEarly is var (earlyLine, early))
        {
            var implausible = Error(earlyLine, $"\"{Shorten(early)}\" counts as no time. {TimeColumn.Advice(early)}");
            if (field.Kind == FieldKind.Time && !Times.HasTimes) throw implausible;
            settings.Error.WriteLine(implausible.Message);
        }

        if (firstInvalid is not var (invalidLine, invalid)) return;
        var text = $"\"{Shorten(invalid)}\" is not a {(field.Kind == FieldKind.Time ? $"time. {TimeColumn.Advice(invalid)}" : "number.")}";
        if (field.Kind == FieldKind.Time && !Times.HasTimes) throw Error(invalidLine, text);
        settings.Error.WriteLine(Error(invalidLine, $"{text} Invalid values in this column: {invalidCount}.").Message);
    }

    /// <summary>Writes a cell that is not empty.</summary>
    public void Write(Utf8JsonWriter writer, string cell)
    {
        if (type == CellType.Json && (field.Kind is not (FieldKind.Id or FieldKind.Text) || cell[0] == '[')) writer.WriteRawValue(cell, true);
        else if (cell[0] is '[' or '{' && Nested(cell) is { } json) writer.WriteRawValue(json.Span, true);
        else if (field.Kind is FieldKind.Id or FieldKind.Text) writer.WriteStringValue(CsvText.WithoutFormula(cell));
        else if (IsNumeric && Numbers.ToJson(cell) is { } number) writer.WriteRawValue(number, true);
        else if ((IsNumeric || field.Kind == FieldKind.Time) && IsPlaceholder(cell)) writer.WriteNullValue();
        else if (field.Kind == FieldKind.Time) writer.WriteStringValue(Times.Normalize(cell));
        else if (field.Kind == FieldKind.Number) writer.WriteStringValue(cell);
        else if (mayBeBooleans && bool.TryParse(cell, out var flag)) writer.WriteBooleanValue(flag);
        else writer.WriteStringValue(mayBeTimes ? Times.Normalize(cell) : CsvText.WithoutFormula(cell));
    }

    public BadArgumentsException Error(long line, string text) => new($"{table.Name}:{line}: column {Name}: {text}");

    /// <summary>Returns the beginning of a text from a file, without characters that control a terminal.</summary>
    public static string Shorten(string cell) =>
        string.Concat((cell.Length <= 60 ? cell : $"{cell[..60]}...").ReplaceLineEndings(" ").Select(sign => char.IsControl(sign) ? ' ' : sign));

    private static bool IsPlaceholder(string cell) => TimeParts.IsMissing(cell);

    private void NoteInvalid(bool isInvalid, string cell, long line)
    {
        if (!isInvalid || IsPlaceholder(cell)) return;
        firstInvalid ??= (line, cell);
        invalidCount++;
    }

    // A cell may hold a list or an object, as JSON or as a Python literal.
    private ReadOnlyMemory<byte>? Nested(string cell)
    {
        if (field.Kind is FieldKind.Id or FieldKind.Text && !field.IsPerKey) return null;
        if (LenientReader.Read(Encoding.UTF8.GetBytes(cell), ValueSchema.Any) is not { } json) return null;
        try
        {
            using var document = JsonDocument.Parse(json);
            return json;
        }
        catch (JsonException)
        {
            return null;
        }
    }
}
