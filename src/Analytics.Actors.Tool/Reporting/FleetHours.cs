using System.Runtime.InteropServices;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Core.Windows.Samples;

namespace Analytics.Actors.Tool.Reporting;

/// <summary>The totals of all guns for each hour of a time zone.</summary>
internal sealed class FleetHours(LocalClock zone)
{
    private readonly Dictionary<long, Totals> hours = [];

    public Periods Periods { get; } = new(new PeriodAxis(zone, Milliseconds.HourMs));

    public IReadOnlyList<(long StartMs, Totals Totals)> All =>
        [.. hours.OrderBy(hour => hour.Key).Select(hour => (Periods.StartOf(hour.Key), hour.Value))];

    public Totals At(long timeMs) => CollectionsMarshal.GetValueRefOrAddDefault(hours, Periods.IndexOf(timeMs), out _) ??= new Totals();

    /// <summary>Divides an interval between the hours that it covers.</summary>
    public void Add(Availability state, long startMs, long endMs)
    {
        while (startMs < endMs)
        {
            var untilMs = Math.Min(endMs, Periods.StartOf(Periods.IndexOf(startMs) + 1));
            At(startMs).Add(state, untilMs - startMs);
            startMs = untilMs;
        }
    }
}
