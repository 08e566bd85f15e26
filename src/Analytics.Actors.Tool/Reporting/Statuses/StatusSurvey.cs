using System.Runtime.InteropServices;
using Analytics.Actors.Core.Literals;
using Analytics.Actors.Core.Protocol;

namespace Analytics.Actors.Tool.Reporting.Statuses;

/// <summary>What must be known before the timelines are built: the connectors of each charger, and whether the rows are polls.</summary>
internal sealed class StatusSurvey
{
    private const int StepsMin = 3, RepeatsMin = 20;
    private const double Jitter = 0.2, RegularShare = 0.6, RepeatedShare = 0.25, DoubtfulShare = 0.75;

    // The number of steps between two rows of a connector, by their length in seconds.
    private readonly Dictionary<long, (long All, long Repeats)> steps = [];

    public StatusSurvey(StatusRows rows)
    {
        Dictionary<StatusSubject, StatusRow> previous = [];
        foreach (var row in rows.ByTime().SelectMany(same => same))
        {
            var subject = row.Content.Subject;
            FirstMs = Math.Min(FirstMs, row.TimeMs);
            LastMs = row.TimeMs;
            var guns = CollectionsMarshal.GetValueRefOrAddDefault(Guns, subject.Charger, out _) ??= [];
            var isOccupied = row.Content.State == Availability.Occupied;
            if (subject.Gun.Length > 0) guns.Add(subject.Gun);
            else ReportedAsWhole.Add(subject.Charger);
            if (isOccupied && subject.Gun.Length == 0) OccupiedAsWhole.Add(subject.Charger);
            IsPaddedZeroOccupied |= isOccupied && Numbering.KeyOf(subject.Gun) == "0";
            if (previous.TryGetValue(subject, out var before) && before.TimeMs < row.TimeMs)
            {
                ref var count = ref CollectionsMarshal.GetValueRefOrAddDefault(steps, (row.TimeMs - before.TimeMs + 500) / 1_000, out _);
                count = (count.All + 1, count.Repeats + (before.Content == row.Content ? 1 : 0));
            }

            previous[subject] = row;
        }
    }

    public long FirstMs { get; } = long.MaxValue;
    public long LastMs { get; }

    /// <summary>The connectors of each charger, without the connector 0.</summary>
    public Dictionary<string, HashSet<string>> Guns { get; } = new(StringComparer.Ordinal);

    /// <summary>The chargers with a row for connector 0.</summary>
    public HashSet<string> ReportedAsWhole { get; } = new(StringComparer.Ordinal);

    /// <summary>True if a connector such as 00 was occupied, which shows that it is a real connector.</summary>
    public bool IsPaddedZeroOccupied { get; }

    /// <summary>The chargers whose connector 0 has had a status that only a real connector can have.</summary>
    public HashSet<string> OccupiedAsWhole { get; } = new(StringComparer.Ordinal);

    /// <summary>True if so many rows repeat a status that they may be polls, whether or not they have a regular interval.</summary>
    public bool MostlyRepeats =>
        steps.Values.Sum(count => count.Repeats) is >= RepeatsMin and var repeats && repeats > DoubtfulShare * StepCount;

    private long StepCount => steps.Values.Sum(count => count.All);

    /// <summary>
    /// Returns the time between two polls, or 0 for a history of changes. Polls have a regular interval, and repeat an unchanged status.
    /// </summary>
    public long FindPollMs()
    {
        var total = StepCount;
        if (total < StepsMin) return 0;
        var shorter = 0L;
        var median = steps.OrderBy(step => step.Key).First(step => (shorter += step.Value.All) * 2 >= total).Key;
        var regular = steps.Where(step => Math.Abs(step.Key - median) <= Jitter * median).Select(step => step.Value).ToList();
        var regularCount = regular.Sum(count => count.All);
        var arePolls = regularCount >= RegularShare * total
            && regular.Sum(count => count.Repeats) >= Math.Max(2, RepeatedShare * regularCount);
        return arePolls ? median * 1_000 : 0;
    }
}
