namespace Analytics.Actors.Tool.RecordFiles.Workbooks;

/// <summary>Repeats the value of a merged cell in the later rows of its range.</summary>
internal static class MergedCells
{
    /// <param name="isAmount">
    /// Returns true for a column whose values are added up. A row that continues a merged amount gets no values, so that the amount counts once.
    /// </param>
    public static IEnumerable<SheetRow> Fill(IEnumerable<SheetRow> rows, Dictionary<(int Column, int Line), int> lastLines, Func<int, bool> isAmount)
    {
        List<(SheetCell Cell, int LastLine)> open = [];
        foreach (var row in rows)
        {
            open.RemoveAll(range => range.LastLine < row.Line);
            // A cell's own value comes last, so it takes precedence.
            yield return open.Count == 0 || open.Exists(range => isAmount(range.Cell.Column))
                ? row
                : row with { Cells = [.. open.Select(range => range.Cell), .. row.Cells] };
            foreach (var cell in row.Cells)
            {
                if (!lastLines.TryGetValue((cell.Column, row.Line), out var lastLine)) continue;
                // Ranges overlap only in a damaged file.
                open.RemoveAll(range => range.Cell.Column == cell.Column);
                open.Add((cell, lastLine));
            }
        }
    }
}
