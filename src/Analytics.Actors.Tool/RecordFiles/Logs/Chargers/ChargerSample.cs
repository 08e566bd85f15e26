using System.Text.RegularExpressions;
using Analytics.Actors.Charging.Logs;

namespace Analytics.Actors.Tool.RecordFiles.Logs.Chargers;

/// <summary>A frame of the sample, with what shows which frames belong to one charger.</summary>
/// <param name="Frame">Only the beginning of its JSON is kept.</param>
/// <param name="Serial">See <see cref="SerialNumbers.Of"/>.</param>
/// <param name="Transaction">The transaction id in the frame, or null.</param>
/// <param name="StartsTransaction">True if the frame introduces that id.</param>
internal sealed record SampledFrame(LoggedFrame Frame, string? Serial, string? Transaction, bool StartsTransaction);

/// <summary>
/// The frames from which the place of the charger id is inferred: the first ones, runs at growing distances, and those with a new text
/// around them. Its size grows with the logarithm of the log's.
/// </summary>
internal sealed partial class ChargerSample
{
    /// <summary>This many frames at the beginning have no gaps between them.</summary>
    public const int ContiguousCount = 1_000;

    private const int RunLength = 40, NewTextsMax = 1_000, RunAfterNewText = 4, JsonCharsMax = 512;

    private readonly HashSet<(string Prefix, string Suffix)> texts = [];
    private long count, nextRun = ContiguousCount;
    private int wanted = ContiguousCount;

    public List<SampledFrame> Frames { get; } = [];

    public void Observe(in LoggedFrame frame)
    {
        if (++count > nextRun)
        {
            wanted = RunLength;
            nextRun = count + RunLength + (count / 10);
        }

        // Most logs show their ids plainly, and need no search for a rare charger.
        if (texts.Count < NewTextsMax && frame.IsCall && frame.Charger.Length == 0 && LoggedIds.InField(frame.Entry) is null
            && texts.Add((LogTimes.Remove(frame.Entry.Prefix), LogTimes.Remove(frame.Entry.Suffix))))
        {
            wanted = Math.Max(wanted, RunAfterNewText);
        }

        if (wanted == 0) return;
        wanted--;
        var transaction = TransactionId().Match(frame.Json) is { Success: true } found ? found.Groups[1].Value : null;
        var entry = frame.Entry with { Frame = frame.Json[..Math.Min(frame.Json.Length, JsonCharsMax)] };
        Frames.Add(new SampledFrame(
            frame with { Entry = entry }, SerialNumbers.Of(frame), transaction,
            !frame.IsCall || frame.Json.Contains("\"Started\"", StringComparison.Ordinal)));
    }

    [GeneratedRegex("""transactionId"\s{0,8}:\s{0,8}"?([^\s",}]{1,64})""")]
    private static partial Regex TransactionId();
}
