using System.Text.RegularExpressions;

namespace Analytics.Actors.Tool.RecordFiles.Logs.Chargers;

/// <summary>One possible place of the charger id, with what its values in the sample show.</summary>
internal sealed class IdCandidate
{
    private readonly List<(SampledFrame Sampled, string Value)> found;
    private readonly List<(SampledFrame Sampled, string Value)> calls;

    /// <param name="values">The value of each sampled frame, or null.</param>
    public IdCandidate(IReadOnlyList<SampledFrame> sample, IReadOnlyList<string?> values)
    {
        Values = values;
        found = [.. sample.Zip(values).Where(pair => pair.Second is not null).Select(pair => (pair.First, pair.Second!))];
        calls = found.FindAll(pair => pair.Sampled.Frame.IsCall);
        var callCount = sample.Count(sampled => sampled.Frame.IsCall);
        Ids = [.. found.Select(pair => pair.Value).Distinct()];
        IsOnlyInCalls = (found.Count - calls.Count) * 4 < sample.Count - callCount;
        Coverage = IsOnlyInCalls ? calls.Count / Math.Max(1.0, callCount) : found.Count / Math.Max(1.0, sample.Count);

        var first = sample.Zip(values).Take(ChargerSample.ContiguousCount).Where(pair => pair.Second is not null).ToList();
        var called = first.Where(pair => pair.First.Frame.IsCall)
            .ToLookup(pair => pair.First.Frame.MessageId.ToString(), pair => pair.Second);
        FitsResults = !AreMany(
            first.Where(pair => !pair.First.Frame.IsCall && called.Contains(pair.First.Frame.MessageId.ToString())),
            pair => !called[pair.First.Frame.MessageId.ToString()].Contains(pair.Second));
    }

    public IReadOnlyList<string?> Values { get; }

    /// <summary>The distinct values.</summary>
    public List<string> Ids { get; }

    /// <summary>The share of the frames that have a value.</summary>
    public double Coverage { get; }

    /// <summary>True if most results have no value. They belong to the charger of their call.</summary>
    public bool IsOnlyInCalls { get; }

    /// <summary>True if a call and its result have the same value.</summary>
    public bool FitsResults { get; }

    /// <summary>True if each call has a new value, as with a request id.</summary>
    public bool IsUniquePerCall => calls.Count > 3 && Ids.Count >= calls.Count;

    /// <summary>True if no value has been in two calls. Request ids look like this, and so do the first calls of a fleet.</summary>
    public bool HasNoRepeat => calls.DistinctBy(pair => pair.Value).Count() == calls.Count;

    public bool IsMessageId => AreMany(found, pair => pair.Sampled.Frame.MessageId.SequenceEqual(pair.Value));

    /// <summary>True if a value uses a transaction that another value has started, as with the threads of a server.</summary>
    public bool SplitsTransactions
    {
        get
        {
            var known = found.FindAll(pair => pair.Sampled.Transaction is not null)
                .Take(ChargerSample.ContiguousCount / 4).ToLookup(pair => pair.Sampled.StartsTransaction);
            var starts = known[true].ToLookup(pair => pair.Sampled.Transaction, pair => pair.Value);
            return AreMany(known[false].Where(pair => starts.Contains(pair.Sampled.Transaction)),
                pair => !starts[pair.Sampled.Transaction].Contains(pair.Value));
        }
    }

    /// <summary>
    /// True if the values alternate in time, as those of several chargers do. A direction shares no action with another one.
    /// </summary>
    public bool IsConcurrent
    {
        get
        {
            var ordered = calls.OrderBy(pair => TimeColumn.Parse(pair.Sampled.Frame.Time, null, out var time) ? time.Ms : 0).ToList();
            var changes = ordered.Zip(ordered.Skip(1)).Count(pair => pair.First.Value != pair.Second.Value);
            return changes >= calls.DistinctBy(pair => pair.Value).Count()
                && calls.GroupBy(pair => pair.Sampled.Frame.Action.ToString(), pair => pair.Value)
                    .Any(values => values.Distinct().Count() > 1);
        }
    }

    /// <summary>True if there are several serial numbers, and each value has only one of them.</summary>
    public bool SeparatesSerials =>
        Serials.DistinctBy(pair => pair.Serial).Count() > 1 && Serials.CountBy(pair => pair.Value).All(value => value.Value == 1);

    /// <summary>True if one serial number has several values.</summary>
    public bool SplitsSerial => Serials.CountBy(pair => pair.Serial).Any(serial => serial.Value > 1);

    private IEnumerable<(string Serial, string Value)> Serials =>
        found.Where(pair => pair.Sampled.Serial is not null).Select(pair => (pair.Sampled.Serial!, pair.Value)).Distinct();

    /// <summary>Returns true if both candidates divide the frames in the same way.</summary>
    public bool IsEquivalentTo(IdCandidate other) => Ids.Count == other.Ids.Count
        && Values.Zip(other.Values).Where(pair => pair is (not null, not null)).Distinct().Count() == Ids.Count;

    /// <summary>Returns true if more than a fifth of the values match.</summary>
    public bool Has(Regex form) => AreMany(Ids, form.IsMatch);

    private static bool AreMany<T>(IEnumerable<T> items, Func<T, bool> isCounted) => items.Sum(item => isCounted(item) ? 4 : -1) > 0;
}
