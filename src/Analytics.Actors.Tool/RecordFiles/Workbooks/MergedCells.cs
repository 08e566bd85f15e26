namespace Analytics.Actors.Tool.RecordFiles.Workbooks;

/// <summary>Repeats the value of a merged cell in the later rows of its range.</summary>
internal static class MergedCells
{
    /// <param name="isAmount">
    /// Returns true for a column whose values are added up. A row that continues a merged amount gets no values, so that the amount counts once.
    /// </param>
    public static IEnumerable<SheetRow> Fill(IEnumerable<SheetRow> rows, Dictionary<(int Column, int Line), int> lastLines, Func<int, bool> isAmount)
    {
        Dictionary<int, (SheetCell Cell, int LastLine)> open = [];
        foreach (var row in rows)
        {
            foreach (var (column, range) in open)
                if (range.LastLine < row.Line) open.Remove(column);
            // A cell's own value comes last, so it takes precedence.
            yield return open.Count == 0 || open.Keys.Any(isAmount) ? row : row with { Cells = [.. open.Values.Select(range => range.Cell), .. row.Cells] };
            foreach (var cell in row.Cells)
                if (lastLines.TryGetValue((cell.Column, row.Line), out var lastLine)) open[cell.Column] = (cell, lastLine);
        }
    }
}
