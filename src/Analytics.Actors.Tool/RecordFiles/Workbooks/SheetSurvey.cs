namespace Analytics.Actors.Tool.RecordFiles.Workbooks;

/// <summary>What must be known about a whole sheet before its first row is used.</summary>
internal sealed class SheetSurvey
{
    /// <summary>Reads the sheet once.</summary>
    public SheetSurvey(string file, Sheet sheet)
    {
        Sheet = sheet;
        var length = 0L;
        foreach (var (line, cells) in sheet.Read(TakeMerged))
        {
            Rows++;
            if (cells.Exists(cell => cell.Text.Length > 0 && !CleanedTable.IsError(cell.Text))) FilledRows++;
            foreach (var cell in cells)
            {
                length += cell.Text.Length;
                if (!cell.LacksResult) continue;
                var known = Formulas.GetValueOrDefault(cell.Column, (FirstLine: line, Count: 0L));
                Formulas[cell.Column] = (known.FirstLine, known.Count + 1);
            }

            WorkbookLimits.CheckText(file, length);
        }
    }

    public Sheet Sheet { get; }

    public long Rows { get; }

    /// <summary>The number of rows with a value that is not an error.</summary>
    public long FilledRows { get; }

    /// <summary>The last line of each merged range that spans rows, by its first cell.</summary>
    public Dictionary<(int Column, int Line), int> Merged { get; } = [];

    /// <summary>The formulas without a saved result, by column.</summary>
    public Dictionary<int, (int FirstLine, long Count)> Formulas { get; } = [];

    private void TakeMerged(MergedRange range)
    {
        if (range.LastLine > range.FirstLine) Merged[(range.Column, range.FirstLine)] = range.LastLine;
    }
}
