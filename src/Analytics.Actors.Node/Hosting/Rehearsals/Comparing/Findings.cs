namespace Analytics.Actors.Node.Hosting.Rehearsals.Comparing;

/// <summary>Decides which differences reject a deployment, and which need consent.</summary>
internal static class Findings
{
    public const string Minor = "minor", Suspicious = "suspicious", Rejected = "rejected";

    // A field of fewer stations can come and go with an ordinary retraining.
    private const int StationsMin = 5;

    private const int EvidentStationsMin = 20;

    public static ModuleComparison Judge(ModuleComparison module) => module with
    {
        Differences = [.. module.Differences.Select(one => one with { Confirmed = one.Confirmed || IsEvident(module, one.Kind, one.Stations) })
            .Select(one => one with { Severity = SeverityOf(module, one) })],
    };

    /// <summary>Returns true if so many stations have a difference that it cannot be chance, so it needs no repetition.</summary>
    public static bool IsEvident(ModuleComparison module, string kind, int stations)
    {
        // In a vectorized call, one random event affects many stations.
        if (module.Grouped || stations < EvidentStationsMin) return false;
        if (kind != Difference.Failure) return stations >= 0.8 * module.Stations;
        var hasReliableCurrent = module.HasCurrent && !module.IsFlaky;
        return hasReliableCurrent && stations >= 5 * module.Current.Failed;
    }

    private static string SeverityOf(ModuleComparison module, DifferenceCount difference)
    {
        if (!difference.Confirmed) return Minor;
        if (difference.Kind == Difference.Failure) return module is { HasCurrent: true, Partial: false } ? Rejected : Suspicious;
        var count = difference.Stations;
        var (before, after) = module.Fields.GetValueOrDefault(difference.Field);
        var isSuspicious = difference.Kind switch
        {
            Difference.NoResult => 2 * count >= module.Current.Results,
            Difference.Slower => 2 * count > module.Current.Timed || Difference.IsSlower(module.Current.MeanMs, module.New.MeanMs),
            _ when 2 * count > module.Compared => true,
            _ when count < StationsMin => false,
            Difference.Missing => 10 * after.Stations <= before.Stations,
            Difference.Blank => 10 * after.Filled < before.Filled || HasLostNumbers(before, after),
            Difference.Larger => 2 * count > before.Filled || after.AbsoluteSum >= Difference.Tenfold * before.AbsoluteSum,
            Difference.Smaller => 2 * count > before.Filled || before.AbsoluteSum >= Difference.Tenfold * after.AbsoluteSum,
            Difference.Sign => 2 * count > before.Filled,
            _ => true,
        };
        return isSuspicious ? Suspicious : Minor;
    }

    // NaN becomes null, and a field that always had numbers does not get it by a retraining.
    private static bool HasLostNumbers(FieldTotals before, FieldTotals after)
    {
        var wasAlwaysNumeric = before.Numeric == before.Stations;
        return wasAlwaysNumeric && after.Stations - after.Numeric >= StationsMin;
    }
}
