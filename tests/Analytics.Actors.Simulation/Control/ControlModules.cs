using System.Text;
using System.Text.Json;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Records.Binary;

namespace Analytics.Actors.Simulation;

/// <summary>
/// The modules of the control workload. Each outcome depends on the whole input, the cause and the state, and becomes the next state. One lost,
/// repeated or misplaced item or timer therefore changes all later calls of its key.
/// </summary>
internal static class ControlModules
{
    /// <summary>Each successful call of these modules sends exactly one note.</summary>
    public static readonly string[] NoteSenders = ["report", "relay"];

    public static string Describe(ModuleInput input) =>
        $"{input.Cause.Topic}{input.Cause.Timer} of {input.Cause.TimeMs}, state {Encoding.UTF8.GetString(input.State.Span)}, "
        + Encoding.UTF8.GetString(input.ToJson());

    public static CallOutcome ResultOf(ModuleCall call)
    {
        var (module, input) = (call.Module.Name, call.Input);
        var sum = Checksum.Of(Encoding.UTF8.GetBytes(Describe(input))) % 1_000_000;
        var context = CallContext.Of(input, item => JsonSerializer.SerializeToUtf8Bytes(item));
        Act(module, input, sum, context);
        return new CallOutcome(CallOutcomeKind.Result, JsonSerializer.SerializeToUtf8Bytes(new { sum, fleet = $"F{sum % 2}" }), "")
        {
            State = JsonSerializer.SerializeToUtf8Bytes(new { sum }),
            Effects = module is "clean" or "tag" or "fleet" or "audit" ? null : context.ToEffects(),
        };
    }

    private static void Act(string module, ModuleInput input, uint sum, CallContext call)
    {
        if (NoteSenders.Contains(module)) call.Send("NOTES", $"X{sum % 3}", new { note = sum });
        switch (module)
        {
            case "report":
                Report(input, sum, call);
                break;
            case "site":
                call.Send("LOADS", $"T{sum % 2}", new { load = sum });
                // Several sites share such a time.
                if (call.Timer is null) call.SetTimer("minute", call.Time.AddTicks(TimeSpan.TicksPerMinute - (call.Time.Ticks % TimeSpan.TicksPerMinute)));
                break;
            case "transformer" when sum % 2 == 0:
                foreach (var site in (uint[])[sum % 3, (sum + 1) % 3]) call.Send("SHARES", $"X{site}", new { share = sum });
                break;
            case "share":
                call.Send("LIMITS", $"C{sum % 2}", new { limit = sum });
                break;
            case "command" when sum % 5 == 0:
                call.Forget();
                break;
            case "command" when call.Timer is null:
                call.SetTimer("fallback", call.Time.AddSeconds(sum % 40));
                break;
            default:
                break;
        }
    }

    private static void Report(ModuleInput input, uint sum, CallContext call)
    {
        var site = input.Contains("site") ? input.GetElement("site").GetString()! : "X0";
        call.Send("DEMAND", site, new { charger = input.Station, sum });
        if (sum % 2 == 0) call.Send("CHARGERS", site, new { charger = input.Station });
        if (call.Topic == "METERS") call.SetTimer("silent", call.Time.AddSeconds(45));
        if (call.Topic == "EVENTS") call.CancelTimer(sum % 2 == 0 ? "silent" : "again");
        if (call.Timer == "silent") call.SetTimer("again", call.Time.AddMilliseconds(1 + (sum % 3 * 10_000)));
    }
}
