using Analytics.Actors.Core.Protocol;

namespace Analytics.Actors.Core.Charging.Reliability;

/// <summary>The states in which a gun counts as down.</summary>
internal static class DownStates
{
    public static bool IsDown(this Availability state) => state is Availability.Faulted or Availability.Unavailable or Availability.Offline;
}
