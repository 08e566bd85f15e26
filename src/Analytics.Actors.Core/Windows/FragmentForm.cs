using Analytics.Actors.Core.Pipeline;

namespace Analytics.Actors.Core.Windows;

/// <summary>What the JSON of a fragment does not show, but its accessors depend on. The default value stands for plain fields.</summary>
/// <param name="GridPeriodMs">Above 0 for a grid, whose first field has the times of its periods.</param>
/// <param name="HasKeys">True if the second field has the keys of the grid. They are no series, even if they are numbers.</param>
/// <param name="IsView">True if the device protocol may have a class for the fragment.</param>
/// <param name="UtcOffsetMs">For a grid, the offset of its newest period's local time from UTC.</param>
internal readonly record struct FragmentForm(long GridPeriodMs = 0, bool HasKeys = false, bool IsView = false, long UtcOffsetMs = 0)
{
    public static FragmentForm Of(TopicConfiguration? topic) => topic switch
    {
        { Grid: { } grid, PeriodMs: { } periodMs, ShapeField: null } => new(periodMs, HasKeys: grid.Keys is not null),
        { Grid: null, View: not null } => new(IsView: true),
        _ => default,
    };
}
