using Analytics.Actors.Core.Modules;

namespace Analytics.Actors.Modules.Workers.Healing;

/// <summary>The errors of one worker process since its last success. They tell a broken process from bad inputs, which fail in every process.</summary>
internal sealed class WorkerHealth
{
    private const int StationsMax = 1_000, DoubtfulErrors = 2, BrokenErrors = 5, BrokenRefutations = 3;

    private readonly HashSet<string> stations = new(StringComparer.Ordinal);
    private int refutations;

    public int Errors { get; private set; }

    /// <summary>Returns true if the process keeps failing, although the stations of its earlier errors have succeeded in other processes.</summary>
    public bool Failed(ModuleCall call)
    {
        if (stations.Count < StationsMax) stations.Add(call.Input.Station);
        return ++Errors >= BrokenErrors && refutations >= BrokenRefutations;
    }

    public void Succeeded()
    {
        Errors = refutations = 0;
        stations.Clear();
    }

    public void SucceededElsewhere(ModuleCall call)
    {
        if (stations.Remove(call.Input.Station)) refutations++;
    }

    /// <summary>Returns true if another process should run this retry. A broken process fails fast, so it is always free and would get every attempt.</summary>
    public bool ShouldPass(ModuleCall call) => Errors >= DoubtfulErrors && call is { HasWorked: true, Id.Attempt: > 1 };
}
