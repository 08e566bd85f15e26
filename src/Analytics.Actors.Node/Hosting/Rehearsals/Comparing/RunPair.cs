using Analytics.Actors.Core.Modules;

namespace Analytics.Actors.Node.Hosting.Rehearsals.Comparing;

/// <summary>The consecutive calls of one version of a module for one station. They end with the first failure.</summary>
internal sealed class ModuleRun
{
    private bool hasOutput;

    /// <summary>The result, timers and items of each round, or null if the round had none.</summary>
    public List<ResultProfile?> Results { get; } = [];

    public CallOutcome? Failure { get; private set; }

    /// <summary>The duration of the fastest successful call, which a busy machine affects least.</summary>
    public double? DurationMs { get; private set; }

    public bool WasCalled => Failure is not null || DurationMs is not null;
    public bool HasSucceeded => Failure is null && DurationMs is not null;
    public bool IsSlow => Failure?.Kind == CallOutcomeKind.Timeout || DurationMs >= 1_000;
    public bool HasResult => Failure is null && Results.Exists(result => result is not null);

    /// <summary>True if a call had a result or items. Timers alone show little of what the module computes.</summary>
    public bool HasOutput => Failure is null && hasOutput;

    /// <param name="outcome">Null if the module was skipped.</param>
    public void Add(CallOutcome? outcome)
    {
        Results.Add(outcome is { Kind: CallOutcomeKind.Result } or { IsSuccess: true, Effects.IsEmpty: false } ? new ResultProfile(outcome.Value) : null);
        hasOutput |= outcome is { Kind: CallOutcomeKind.Result } or { IsSuccess: true, Effects.Items.Count: > 0 };
        if (outcome is { IsSuccess: true, DurationUs: var us }) DurationMs = Math.Min(DurationMs ?? double.MaxValue, us / 1000.0);
        else Failure ??= outcome;
    }
}

/// <summary>A way in which the new version of a module differs from the current one for a station.</summary>
/// <param name="Field">Empty if the difference concerns the whole call.</param>
internal readonly record struct Difference(string Module, string Kind, string Field = "")
{
    public const string Failure = "failure", NoResult = "no-result", Slower = "slower";
    public const string Missing = "missing", Type = "type", Blank = "blank", Larger = "larger", Smaller = "smaller", Sign = "sign";

    /// <summary>A tenfold change, with a margin for rounded results.</summary>
    public const double Tenfold = 9.5;

    public static bool IsSlower(double? currentMs, double? newMs) => newMs > 20 && newMs >= 5 * currentMs;
}

/// <summary>Compares the runs of both versions of a module for one station.</summary>
/// <param name="Current">Null if there is no current version to call.</param>
internal sealed record RunPair(string Module, ModuleRun? Current, ModuleRun New)
{
    public bool IsNewFailure => New.Failure is not null && Current?.HasSucceeded != false;

    /// <summary>True if both versions have quickly ended in the same way without a result.</summary>
    public bool IsInconclusive
    {
        get
        {
            if (Current is not { WasCalled: true, IsSlow: false }) return false;
            var hasNoResult = !Current.HasOutput && !New.HasOutput;
            return hasNoResult && Current.HasSucceeded == New.HasSucceeded;
        }
    }

    public bool IsSlow => New.IsSlow || Current?.IsSlow == true;

    /// <summary>The rounds in which both versions have a result.</summary>
    public IEnumerable<(ResultProfile Current, ResultProfile New)> Results =>
        (Current?.Results ?? []).Zip(New.Results).Where(round => round is (not null, not null)).Select(round => (round.First!, round.Second!));

    public HashSet<Difference> FindDifferences()
    {
        if (New.Failure is not null) return IsNewFailure ? [new(Module, Difference.Failure)] : [];
        HashSet<Difference> found = [];
        if (Current?.Results.Zip(New.Results).Any(round => round is (not null, null)) == true) found.Add(new(Module, Difference.NoResult));
        if (Difference.IsSlower(Current?.DurationMs, New.DurationMs)) found.Add(new(Module, Difference.Slower));
        foreach (var (current, next) in Results)
        {
            foreach (var (path, before) in current.Fields)
            {
                // The loss of an object is reported once, and not for each of its fields.
                var hasLostParent = before.Parent is { } parent && !IsObject(next, parent);
                if (hasLostParent) continue;
                if (Compare(before, next, path) is { } kind) found.Add(new(Module, kind, path));
            }
        }

        return found;
    }

    /// <summary>Returns false if a failure could have hidden the difference.</summary>
    public bool CouldShow(Difference difference)
    {
        if (!New.HasSucceeded) return false;
        return difference.Kind == Difference.Failure || Current!.HasSucceeded;
    }

    private static bool IsObject(ResultProfile result, string path) => result.Fields.GetValueOrDefault(path)?.Types.HasFlag(FieldTypes.Object) == true;

    private static string? Compare(ResultField before, ResultProfile next, string path)
    {
        if (next.Fields.TryGetValue(path, out var after)) return Compare(before, after);
        // A full profile may have omitted the field.
        return next.Fields.Count < ResultProfile.FieldsMax ? Difference.Missing : null;
    }

    private static string? Compare(ResultField before, ResultField after)
    {
        var hadType = before.Types != FieldTypes.None;
        var hasType = after.Types != FieldTypes.None;
        var isOtherType = before.Depth != after.Depth || (before.Types & after.Types) == FieldTypes.None;
        var isMostlyBlank = 4 * after.Filled < before.Filled && after.Filled <= after.Blanks;
        return (hadType, hasType) switch
        {
            (true, true) when isOtherType => Difference.Type,
            (true, false) => Difference.Blank,
            _ when isMostlyBlank => Difference.Blank,
            _ when before.Magnitude == 0 || after.Magnitude == 0 => null,
            _ when after.Magnitude >= Difference.Tenfold * before.Magnitude => Difference.Larger,
            _ when before.Magnitude >= Difference.Tenfold * after.Magnitude => Difference.Smaller,
            _ when after.IsReversalOf(before) => Difference.Sign,
            _ => null,
        };
    }
}
