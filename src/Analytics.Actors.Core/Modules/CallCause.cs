using Analytics.Actors.Core.Pipeline;

namespace Analytics.Actors.Core.Modules;

/// <summary>The values that a call reads from its <see cref="CallContext"/>.</summary>
internal readonly record struct CallCause(CauseName? Name, long TimeMs, long LagMs = 0)
{
    public string? Topic => Name?.Topic;

    public string? Timer => Name?.Timer;
}
