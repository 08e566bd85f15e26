using System.Text.Json;
using Analytics.Actors.Charging.Uptime;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Samples.Outages;

namespace Analytics.Actors.Samples;

/// <summary>
/// The reliability module. It reads the OCPP views <c>availability</c> and <c>attempts</c>, and returns a result when a gun goes down or is back, and
/// when a day has ended. docs/reliability.md describes the result and the settings.
/// </summary>
/// <remarks>All figures are computed from the view's intervals, so changed settings also apply to the past.</remarks>
public sealed class Reliability(ReliabilitySettings settings) : SynchronousModule
{
    public const string ModuleName = "reliability";

    private readonly UptimePolicy policy = UptimePolicy.Parse(JsonSerializer.Serialize(settings, JsonSerializerOptions.Web));

    public override string Name => ModuleName;

    public override ModuleResult Call(ModuleInput input, CancellationToken cancellation)
    {
        if (AvailabilityInput.Read(input) is not { } view)
            return ModuleResult.NoResult(
                "the input has no connectors in availability; the module needs a topic with \"ocpp\": \"availability\"");
        var uptime = policy.Apply(input.Station, view.Timelines, view.TimeZone, view.AsOfMs);
        var ports = uptime.Ports.Select(port => port.Guns.Select(AvailabilityInput.GunOf).ToArray());
        var state = AlertState.Read(input);
        var changes = state.TakeAlerts([.. ports.SelectMany(port => port.Select(gun => PortAlerts.TimelineOf(gun, port)))], view.AsOfMs);
        var completedDays = state.TakeCompletedDays(view);

        var result = changes.Count == 0 && completedDays is null
            ? NothingToReport(view, state)
            : ModuleResult.Write(new ReliabilityResult(view, AttemptCounts.Read(input), policy.Rule, state, changes, completedDays, uptime).Write);
        var stateJson = state.ToJson();
        return input.State.Span.SequenceEqual(stateJson) ? result : result.WithState(stateJson);
    }

    private static ModuleResult NothingToReport(AvailabilityInput view, AlertState state) =>
        ModuleResult.NoResult(view.Guns.FirstOrDefault(gun => state.IsFlapping(gun.Name)) is { } flapping
            ? $"connector {flapping.Name} is flapping, so its alerts are withheld until it has been stable for an hour"
            : "no connector went down or came back, and no day has ended");
}
