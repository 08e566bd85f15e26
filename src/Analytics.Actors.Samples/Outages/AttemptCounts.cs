using Analytics.Actors.Core.Modules;
using NodaTime;
using NodaTime.Text;
using static Analytics.Actors.Samples.TolerantInput;

namespace Analytics.Actors.Samples.Outages;

/// <summary>The attempts per gun and day, from the input field <c>attempts</c>.</summary>
internal sealed class AttemptCounts
{
    private readonly Dictionary<string, (LocalDate FirstDay, int[] Attempts, int[] Failed)> guns = new(StringComparer.Ordinal);

    /// <summary>The guns with attempts. They include the gun 0, which has the attempts that belong to no connector.</summary>
    public IEnumerable<string> Guns => guns.Keys;

    /// <summary>Returns null if the input lacks the field.</summary>
    public static AttemptCounts? Read(ModuleInput input)
    {
        if (!input.Contains("attempts")) return null;
        var counts = new AttemptCounts();
        foreach (var gun in Items(Field(Element(input, "attempts"), "guns")))
        {
            if (Text(Field(gun, "gunNo")) is not { } name) continue;
            if (LocalDatePattern.Iso.Parse(Text(Field(gun, "firstDay")) ?? "") is not { Success: true } firstDay) continue;
            counts.guns[name] = (firstDay.Value, Daily("attempts"), Daily("failed"));

            int[] Daily(string field) => [.. Items(Field(gun, field)).Select(count => (int)(Number(count) ?? 0))];
        }

        return counts;
    }

    public (long Attempts, long Failed) Sum(IEnumerable<string> names, DateInterval days)
    {
        var attempts = 0L;
        var failed = 0L;
        foreach (var name in names)
        {
            if (!guns.TryGetValue(name, out var gun)) continue;
            var first = Math.Max(0, Period.DaysBetween(gun.FirstDay, days.Start));
            var end = Math.Max(0, Period.DaysBetween(gun.FirstDay, days.End) + 1);
            attempts += gun.Attempts.Take(first..end).Sum(count => (long)count);
            failed += gun.Failed.Take(first..end).Sum(count => (long)count);
        }

        return (attempts, failed);
    }
}
