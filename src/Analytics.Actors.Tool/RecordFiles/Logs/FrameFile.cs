using System.Text.RegularExpressions;
using Analytics.Actors.Charging.Logs;

namespace Analytics.Actors.Tool.RecordFiles.Logs;

/// <summary>Frames that a backend has dumped into one file each, with the time in the name of the file.</summary>
internal sealed partial class FrameFile(IReadOnlyList<LoggedFrame> frames) : IFrameSource
{
    private const int BytesMax = 1024 * 1024;

    public long Skipped => 0;

    public string? Columns => null;

    /// <summary>Returns null unless the name has a time, and the file has only one frame, or a call and its result.</summary>
    public static FrameFile? Find(InputFile file, FileFormat format)
    {
        if (format is not (FileFormat.Json or FileFormat.OcppLog) || file.Content.Length > BytesMax) return null;
        var name = Path.GetFileNameWithoutExtension(Path.GetFileName(file.Name).Replace(".gz", "", StringComparison.Ordinal));
        if (NameTime().Match(name) is not { Success: true } time) return null;
        var found = new TextLog(file.Lines).Frames().Take(3).ToList();
        var isOneMessage = found is [_] || (found is [var call, var result] && call.MessageId.SequenceEqual(result.MessageId));
        if (!isOneMessage || found.Exists(frame => frame.Time.Length > 0 || frame.Entry.HasContext)) return null;

        // The rest of the name is searched for the charger id, as the prefix of a log entry is.
        var prefix = $"{WithoutLogWords(name[..time.Index])} {WithoutLogWords(name[(time.Index + time.Length)..])} ";
        return new FrameFile(found.ConvertAll(frame => frame with { Time = TimeOf(time), Entry = frame.Entry with { Prefix = prefix } }));
    }

    /// <summary>Joins the files of one folder to one log. The line of a frame is its position in the order of time.</summary>
    public static FrameFile Join(IEnumerable<FrameFile> files) => new(
    [
        .. files.SelectMany(file => file.Frames()).OrderBy(frame => frame.Time, StringComparer.Ordinal).ThenBy(frame => !frame.IsCall)
            .Select((frame, index) => frame with { Line = index + 1 }),
    ]);

    public IEnumerable<LoggedFrame> Frames() => frames;

    private static string TimeOf(Match time)
    {
        if (time.Groups["part"].Captures is not [var year, var month, var day, var hour, var minute, var second]) return time.Value;
        return $"{year}-{month}-{day} {hour}:{minute}:{second}.{time.Groups["fraction"].Value.PadRight(3, '0')}{time.Groups["utc"]}";
    }

    // An id may contain the separators, so only the words at both ends are removed.
    private static string WithoutLogWords(string text)
    {
        var kept = Word().Matches(text).Where(word => !LoggedIds.IsLogWord(word.ValueSpan)).ToList();
        return kept.Count == 0 ? "" : text[kept[0].Index..(kept[^1].Index + kept[^1].Length)];
    }

    [GeneratedRegex(@"[^-_. ]+")]
    private static partial Regex Word();

    [GeneratedRegex("""
        (?<![0-9])(?:(?<part>20[0-9]{2})[-_.]?(?<part>[01][0-9])[-_.]?(?<part>[0-3][0-9])[-_.T ]?
          (?<part>[0-2][0-9])[-_.:]?(?<part>[0-5][0-9])[-_.:]?(?<part>[0-5][0-9])(?:[-_.,]?(?<fraction>[0-9]{3,9}))?(?<utc>Z)?
        | 1[4-9][0-9]{8}(?:[0-9]{3}){0,3}(?:\.[0-9]{1,9})?)(?![0-9])
        """, RegexOptions.IgnorePatternWhitespace | RegexOptions.ExplicitCapture)]
    private static partial Regex NameTime();
}
