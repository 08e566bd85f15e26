using Analytics.Actors.Core.Protocol;

namespace Analytics.Actors.Charging.Metering;

/// <summary>What a heartbeat needs to know about a gun. It is derived from the gun's state, and never stored.</summary>
/// <param name="IsIdle">True if no session is running.</param>
/// <param name="OverdueAfterMs">See <see cref="Reconciler.OverdueAfterMs"/>.</param>
internal readonly record struct GunActivity(bool IsIdle, long OverdueAfterMs)
{
    /// <summary>The activity of a gun without any point.</summary>
    public static GunActivity None => new(true, long.MaxValue);

    public static GunActivity Of(GunState gun) => new(gun.Session is not { IsAvailable: false }, Reconciler.OverdueAfterMs(gun));
}
