using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;

namespace Analytics.Actors.Modules.Pool;

/// <summary>
/// Turns a call with invalid timers or items into a failure before it is counted, so that it can suspend its module or roll back a deployment. The
/// station checks again, with its own timers.
/// </summary>
internal sealed class EffectCheck(Func<PipelineConfiguration> current, int recordBytesMax)
{
    // The rules are not thread-safe, and calls end on many threads.
    [ThreadStatic]
    private static (EffectCheck Owner, PipelineConfiguration Pipeline, EffectRules Rules)? cached;

    public CallOutcome Apply(ModuleCall call, in CallOutcome outcome)
    {
        var pipeline = current();
        // The call may belong to another version of the pipeline.
        if (!ReferenceEquals(pipeline.Modules.GetValueOrDefault(call.Module.Name), call.Module)) return outcome;
        if (cached?.Owner != this || !ReferenceEquals(cached.Value.Pipeline, pipeline)) cached = (this, pipeline, EffectRules.Of(pipeline, recordBytesMax));
        return cached.Value.Rules.Check(call.Module, call.Input.Cause, [], outcome, call.Input.TimeMs);
    }
}
