namespace Analytics.Actors.Tool.RecordFiles.Logs;

/// <summary>Prints what the reader of logs has skipped and assumed. A sentence that applies to many files is printed once.</summary>
internal sealed class LogNotes(TextWriter error)
{
    private const int PrintedMax = 30;

    private readonly HashSet<string> printed = new(StringComparer.Ordinal);
    private readonly List<string> lines = [];
    private readonly List<(string Kind, string Text)> warnings = [];

    /// <summary>The printed lines that are not warnings.</summary>
    public IReadOnlyList<string> Lines => lines;

    /// <summary>The findings that may make a figure wrong.</summary>
    public IReadOnlyList<(string Kind, string Text)> Warnings => warnings;

    public void Add(string log, FormattableString text)
    {
        var sentence = FormattableString.Invariant(text);
        if (lines.Count >= PrintedMax || !printed.Add(sentence)) return;
        lines.Add($"{log}: {sentence}");
        error.WriteLine(Terminal.Tables.Visible(lines[^1]));
    }

    /// <summary>Reports what was assumed to complete the times of a log.</summary>
    public void DescribeTimes(string log, LogClock clock, ChosenZone? zone)
    {
        if (clock.AssumesYear) Warn(log, "assumed-year", "neither the log nor its frames have a year. The latest possible year is used.");
        if (zone is { IsDoubtful: true })
            Warn(log, "uncertain-zone", "many log times differ from the backend's own times, so they may be wrong by hours.");
        if (zone is not null) Add(log, $"log times without an offset are read in {zone.Zone.Text}, {zone.Reason}");
    }

    /// <summary>Reports the first finding of each kind in a log.</summary>
    /// <param name="subject">Separates findings of one kind that each need a warning.</param>
    public void Warn(string log, string kind, string sentence, string subject = "")
    {
        if (!printed.Add($"{log}\n{kind}\n{subject}")) return;
        warnings.Add((kind, $"{log}: {sentence}"));
        error.WriteLine(Terminal.Tables.Visible($"{log}: {sentence}"));
    }
}
