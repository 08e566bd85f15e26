using Analytics.Actors.Core.Modules;

namespace Analytics.Actors.Modules.Workers.Healing;

/// <summary>
/// Paces the renewal of one module. A candidate is a new process or instance that gets the next calls. If one succeeds, the candidate replaces the old
/// workers. These stay until then, because code that loads during an outage may work worse than they do. The owner's lock guards this object.
/// </summary>
internal sealed class Renewal(TimeProvider time)
{
    /// <summary>The number of calls that a candidate gets. Probes alternate between two inputs, and either may be bad.</summary>
    public const int TrialCalls = 2;

    // Loading takes at most a fifth of the time.
    private const int LoadFactor = 4;
    private const double PauseMaxSeconds = 16;

    private long? begunAt;
    private TimeSpan pause;
    private int attempts;
    private InputId? failedOpening;

    /// <summary>Returns true if the backoff has passed, and starts the next one.</summary>
    public bool TryBegin()
    {
        if (begunAt is { } previous && time.GetElapsedTime(previous) < pause) return false;
        begunAt = time.GetTimestamp();
        pause = TimeSpan.FromSeconds(Math.Min(PauseMaxSeconds, Math.Pow(2, attempts++)));
        return true;
    }

    /// <summary>Extends the backoff for a process or instance that needed this long to load, or to fail to load.</summary>
    public void Loaded(TimeSpan took) => pause = TimeSpan.FromTicks(Math.Max(pause.Ticks, took.Ticks * (1 + LoadFactor)));

    public void Succeeded() => attempts = 0;

    /// <summary>Records that the first call of a candidate has failed.</summary>
    public void OpeningFailed(ModuleCall call) => failedOpening = InputId.Of(call);

    /// <summary>
    /// Returns true once if the previous candidate began with this input. It may have broken that candidate, so an old worker should take the call.
    /// </summary>
    public bool TryPassOver(ModuleCall call)
    {
        if (failedOpening != InputId.Of(call)) return false;
        failedOpening = null;
        return true;
    }
}

/// <summary>A module that can load its running code again, to replace broken resources such as a dropped connection.</summary>
internal interface IRenewable
{
    /// <summary>Starts a candidate in the background, unless one exists or the backoff has not passed. See <see cref="Renewal"/>.</summary>
    void Renew();
}
