namespace Analytics.Actors.Tool.RecordFiles.Workbooks;

/// <summary>A worksheet of a workbook.</summary>
/// <param name="Read">Enumerates the rows that have cells. Its argument has received all merged ranges when the enumeration ends.</param>
internal sealed record Sheet(string Name, bool IsVisible, Func<Action<MergedRange>, IEnumerable<SheetRow>> Read);

/// <summary>The cells of a row that have a value or a formula.</summary>
/// <param name="Line">The 1-based row number.</param>
internal readonly record struct SheetRow(int Line, List<SheetCell> Cells);

/// <summary>One cell as text.</summary>
/// <param name="Column">The 0-based column number.</param>
/// <param name="LacksResult">True for a formula that no spreadsheet has calculated.</param>
internal readonly record struct SheetCell(int Column, string Text, bool LacksResult = false);

/// <summary>The first column of a range of merged cells. Only the first cell of the range has a value.</summary>
internal readonly record struct MergedRange(int Column, int FirstLine, int LastLine);
