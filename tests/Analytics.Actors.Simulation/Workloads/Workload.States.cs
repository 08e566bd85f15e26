using System.Text;
using System.Text.Json;

namespace Analytics.Actors.Simulation;

// The part of the workload that defines the private states and the versions of its modules.
internal sealed partial class Workload
{
    /// <summary>A field of every private state. No upload, dead letter or input may contain it.</summary>
    public const string StateMark = "private_hash";

    /// <summary>The modules with a private state: one with dependents, one with a timer, and one that every second version removes.</summary>
    public static bool HasState(string module) => module is First or Watch or Extra;

    /// <summary>
    /// Returns the state that a call leaves. It is a hash chain over the times of the inputs, so a lost, repeated or reordered update changes all later
    /// states. Some calls keep the state, and some delete it.
    /// </summary>
    /// <param name="state">Empty if there is no state.</param>
    public static byte[] NextState(ReadOnlySpan<byte> state, long inputMs)
    {
        if (inputMs % 23 == 0 || (inputMs % 5 == 0 && state.IsEmpty)) return "{}"u8.ToArray();
        if (inputMs % 5 == 0) return state.ToArray();
        var hash = state.IsEmpty ? 0 : JsonElement.Parse(state).GetProperty(StateMark).GetInt64();
        return Encoding.UTF8.GetBytes(FormattableString.Invariant($"{{\"{StateMark}\":{((hash * 31) + inputMs) % 1_000_000_007}}}"));
    }

    /// <summary>Returns the module version of a result. It follows from the result, so that a checker can verify an upload by itself.</summary>
    public static string ModuleVersionOf(string saw) => saw.Sum(character => character) % 4 == 0 ? "old" : "new";
}
