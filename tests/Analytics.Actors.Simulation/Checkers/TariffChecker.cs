using System.Text.Json;
using Analytics.Actors.Core.Modules;

namespace Analytics.Actors.Simulation;

/// <summary>
/// Checks that a call sees the tariff that was valid at its trigger time and the next announced tariff, regardless of when and on which node the call
/// runs.
/// </summary>
internal sealed class TariffChecker(Cluster cluster)
{
    public const string Field = "tariff";

    public void OnCallStart(ModuleCall call, Action<Finding> report)
    {
        // With a clock that was ahead, more tariffs have become valid.
        if (!cluster.HasExactClocks || !call.Input.Names.Contains(Field)) return;
        var now = JsonSerializer.Deserialize<JsonElement>(call.Input.GetJson(Field).Span);
        var (price, next) = (Text(now, "price"), now.TryGetProperty("next", out var announced) ? announced : default);
        var isRight = (price is null || FromMs(now) <= call.Input.TimeMs)
            && (next.ValueKind == JsonValueKind.Undefined || (FromMs(next) > call.Input.TimeMs && Text(next, "after") == (price ?? "")));
        if (isRight) return;
        var time = DateTimeOffset.FromUnixTimeMilliseconds(call.Input.TimeMs);
        report(new Finding($"{call.Module.Name} of {call.Input.Station} was called for {time:O} and got {now}", call.Input.Station));
    }

    private static string? Text(JsonElement tariff, string name) => tariff.TryGetProperty(name, out var value) ? value.GetString() : null;

    private static long FromMs(JsonElement tariff) => tariff.GetProperty("startTime").GetDateTimeOffset().ToUnixTimeMilliseconds();
}
