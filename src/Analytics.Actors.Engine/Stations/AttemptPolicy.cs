using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records.Binary;

namespace Analytics.Actors.Engine.Stations;

/// <summary>Counts the attempts of a module or batch handler call, and decides whether the call is retried, runs alone or fails.</summary>
/// <remarks>Invariant: an attempt that has begun and has not returned an error counts as a process crash after recovery, unless it was interrupted.</remarks>
internal static class AttemptPolicy
{
    /// <summary>Returns the reason to fail a call that has crashed the process even when it ran alone, or null if the call may run.</summary>
    public static string? CrashFailureOf(ModuleConfiguration module, Trigger trigger) =>
        trigger.Crashes > CrashesBeforeIsolation(module) ? $"the process terminated {trigger.Crashes} times during this call" : null;

    /// <summary>Returns true if the next attempt follows a crash and has to wait for its turn. The register then starts the call later.</summary>
    public static bool TryQueueAfterCrash(CallRegister register, ModuleConfiguration module, Trigger trigger)
    {
        if (trigger.Crashes == 0 || register.MayRunIsolated(trigger)) return false;
        if (!MustRunAlone(module, trigger)) return register.TryQueueCrashed(module, trigger);
        register.AwaitIsolation(trigger);
        return true;
    }

    public static bool MustRunAlone(ModuleConfiguration module, Trigger trigger) => trigger.Crashes >= CrashesBeforeIsolation(module);

    public static void Begin(CallRegister register, ICallOwner owner, ModuleConfiguration module, Trigger trigger, ModuleInput input, long nowMs)
    {
        trigger.Attempts++;
        trigger.BeganMs = nowMs;
        register.Begin(module, trigger, input, owner);
    }

    /// <summary>Schedules another attempt after an error or a deferral. Returns false if the outcome is final.</summary>
    /// <param name="subject">The id of the station or the batch.</param>
    /// <param name="isBehind">True if the subject keeps failing and has queued calls. Its attempts are already spread, and jitter would slow them down.</param>
    public static bool TryScheduleRetry(ModuleConfiguration module, Trigger trigger, string subject, in CallOutcome outcome, long nowMs, bool isBehind = false)
    {
        if (outcome.Kind == CallOutcomeKind.Deferred)
        {
            Defer(trigger, hasFailed: outcome.Reason.Length > 0);
            return true;
        }

        if (!Retries.IsRetried(module, trigger.Attempts, outcome)) return false;
        trigger.Failures++;
        // A hash replaces a random number, so that the same input gives the same run.
        var jitter = Murmur2.Partition(FormattableString.Invariant($"{subject} {trigger.KnownRecordMs} {trigger.Attempts}"), 1_000) / 1_000.0;
        trigger.RetryDueMs = nowMs + Retries.RetryDelayMs(module, trigger.Attempts, isBehind ? 0 : jitter);
        return true;
    }

    /// <summary>Restores the stored counts. Returns true if they have changed, so that the next checkpoint must store them again.</summary>
    public static bool Restore(CallRegister register, Trigger trigger, int attempts, int failures, int crashes)
    {
        // After a graceful release, an unfinished attempt was interrupted and does not count.
        trigger.Crashes = register.IsWriteAhead ? attempts - failures : crashes;
        trigger.Failures = failures;
        trigger.Attempts = failures + trigger.Crashes;
        return trigger.Crashes != crashes || trigger.Attempts != attempts;
    }

    /// <summary>Takes back the running attempt for a graceful stop.</summary>
    public static void Interrupt(Trigger trigger) => trigger.Attempts--;

    /// <summary>Takes back the failed attempts of a call that is not running, because an outage has caused them. Returns false if there are none.</summary>
    public static bool RestoreAttempts(Trigger trigger)
    {
        if (trigger.Failures == 0) return false;
        (trigger.Attempts, trigger.Failures, trigger.RetryDueMs) = (trigger.Crashes, 0, 0);
        trigger.Times?.SpentMs = 0;
        return true;
    }

    /// <summary>Limits the retry delay to its own duration from the current time, in case the clock was set back.</summary>
    public static void LimitRetryDelay(ModuleConfiguration module, Trigger trigger, long nowMs)
    {
        if (trigger.RetryDueMs > 0) trigger.RetryDueMs = Math.Min(trigger.RetryDueMs, nowMs + Retries.RetryDelayMs(module, trigger.Attempts, jitter: 1));
    }

    private static void Defer(Trigger trigger, bool hasFailed)
    {
        Interrupt(trigger);
        trigger.RetryDueMs = 0;
        if (!hasFailed) return;
        // The call has run without crashing the process, so the earlier crashes were not its fault.
        (trigger.Attempts, trigger.Crashes, trigger.IsRepeat) = (trigger.Failures, 0, true);
    }

    // After this many process crashes, a call has one attempt left and runs alone. Only a crash during that attempt proves that the call is the cause.
    private static int CrashesBeforeIsolation(ModuleConfiguration module) => Math.Max(1, module.Retries);
}
