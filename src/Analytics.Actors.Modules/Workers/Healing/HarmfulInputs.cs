namespace Analytics.Actors.Modules.Workers.Healing;

/// <summary>
/// Finds the inputs that break a worker, such as by a failed assertion on a GPU. A suspension makes such an input wait like its victims, so it would break
/// every new worker too. An input counts as harmful when the failures of two replaced workers have begun with it. It then runs apart from all other calls.
/// </summary>
/// <remarks>The input still runs after a wrong verdict. The owner's lock guards <see cref="Replaced"/>.</remarks>
internal sealed class HarmfulInputs
{
    private const int InputsMax = 20_000;

    private readonly HashSet<InputId> suspected = [];

    // The set is replaced and never changed, so that calls can read it without a lock.
    private volatile HashSet<InputId> harmful = [];

    public bool Contains(ScheduledCall call) => harmful.Count > 0 && InputId.AllOf(call).Any(harmful.Contains);

    /// <summary>Records that a worker has been replaced because it kept failing.</summary>
    public void Replaced(FirstFailures failures)
    {
        var repeated = failures.Inputs.Where(suspected.Contains).ToList();
        if (suspected.Count > InputsMax) suspected.Clear();
        suspected.UnionWith(failures.Inputs);
        failures.Clear();
        if (repeated.Count == 0) return;
        harmful = harmful.Count > InputsMax ? [.. repeated] : [.. harmful, .. repeated];
    }
}
