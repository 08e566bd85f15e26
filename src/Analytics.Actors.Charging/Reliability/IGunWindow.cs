using Analytics.Actors.Core.Windows;

namespace Analytics.Actors.Charging.Reliability;

/// <summary>A window of the view <c>availability</c> or <c>attempts</c>.</summary>
internal interface IGunWindow : IViewWindow
{
    /// <summary>True if the window has guns of the charger that is this station. A site with that id also has other guns.</summary>
    bool HasOwnGuns { get; }
}
