using Analytics.Actors.Core.Charging.Reliability;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Node.Tracing;
using Analytics.Actors.Tool.RecordFiles;

namespace Analytics.Actors.Tool.Reporting;

/// <summary>Keeps the items of the view <c>attempts</c> in a temporary file, because a later message can withdraw an attempt.</summary>
internal sealed class AttemptLog : IDisposable
{
    private readonly RecordSorter items = new();

    public void Add(ReadOnlyMemory<byte> item, long startMs) => items.Add(new RecordedLine(0, null, item.ToArray()), startMs);

    /// <summary>Returns the attempts that were not withdrawn, sorted by start.</summary>
    public IEnumerable<(string Charger, ChargeAttempt Attempt)> Read()
    {
        // The sort is stable, so a withdrawal follows its attempt among the items with the same start.
        HashSet<(string Charger, ChargeAttempt Attempt)> sameStart = [];
        var startMs = long.MinValue;
        foreach (var item in items.Read().Select(line => ReliabilityJson.ReadAttempt(line.Value)))
        {
            if (item.Attempt!.StartMs != startMs)
            {
                foreach (var attempt in Sorted(sameStart)) yield return attempt;
                sameStart = [];
                startMs = item.Attempt.StartMs;
            }

            if (item.IsWithdrawn) sameStart.Remove((item.Charger, item.Attempt));
            else sameStart.Add((item.Charger, item.Attempt));
        }

        foreach (var attempt in Sorted(sameStart)) yield return attempt;
    }

    public void Dispose() => items.Dispose();

    private static IEnumerable<(string, ChargeAttempt)> Sorted(IEnumerable<(string Charger, ChargeAttempt Attempt)> attempts) =>
        attempts.OrderBy(entry => entry.Charger, StringComparer.Ordinal).ThenBy(entry => entry.Attempt.Gun, StringComparer.Ordinal);
}
