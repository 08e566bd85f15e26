using System.ComponentModel.DataAnnotations;
using System.Text.Json.Serialization;
using Analytics.Actors.Core.Records;

namespace Analytics.Actors.Node.Hosting.Rehearsals.Comparing;

/// <summary>The totals of one version of a module. All counts are numbers of stations.</summary>
/// <param name="Timed">The stations for which both versions have a duration.</param>
/// <param name="TotalMs">The sum of the durations of the timed stations.</param>
internal readonly record struct VersionTotals(int Failed, int Results, int Timed, double TotalMs)
{
    public double? MeanMs => Timed == 0 ? null : TotalMs / Timed;

    public static VersionTotals operator +(VersionTotals left, VersionTotals right) =>
        new(left.Failed + right.Failed, left.Results + right.Results, left.Timed + right.Timed, left.TotalMs + right.TotalMs);
}

/// <summary>The totals of one field in one version. All counts are numbers of stations, and each station adds its means to the sums.</summary>
/// <param name="Filled">The stations with a value that is not null, zero or empty.</param>
internal readonly record struct FieldTotals(int Stations, int Filled, int Numeric, double Sum, double AbsoluteSum, string? Type)
{
    public double? Mean => Numeric == 0 ? null : Sum / Numeric;

    public static FieldTotals operator +(FieldTotals left, FieldTotals right) => new(
        left.Stations + right.Stations, left.Filled + right.Filled, left.Numeric + right.Numeric, left.Sum + right.Sum, left.AbsoluteSum + right.AbsoluteSum,
        left.Filled > 0 ? left.Type : right.Type ?? left.Type);

    public static FieldTotals Of(ResultField? field) =>
        field is null ? default : new(1, Math.Sign(field.Filled), Math.Sign(field.Numbers), field.Mean, field.Magnitude, field.TypeName);
}

internal readonly record struct FieldComparison(FieldTotals Current, FieldTotals New);

/// <summary>The stations that have one <see cref="Difference"/>.</summary>
/// <param name="Confirmed">False if the difference may be random.</param>
internal sealed record DifferenceCount(
    [AllowedValues("failure", "no-result", "slower", "missing", "type", "blank", "larger", "smaller", "sign")] string Kind,
    string Field, int Stations, string Example, bool Confirmed)
{
    // Findings sets it.
    [AllowedValues("minor", "suspicious", "rejected")]
    public string Severity { get; init; } = Findings.Minor;
}

/// <summary>The stations that fail only with the new version, and whose errors differ only in station ids and numbers.</summary>
internal sealed record ErrorGroup(string Id, string Text, int Stations, string Example)
{
    public static string IdOf(string module, string error, string station) =>
        FormattableString.Invariant($"{module}:{CallDetails.ErrorHashOf(error, station):x8}");
}

/// <summary>The comparison of two versions of a module. The comparisons of different stations or nodes can be added up.</summary>
/// <param name="Changed">False if the module is called only because it depends on a changed module.</param>
/// <param name="HasCurrent">False if only the new version is called.</param>
internal sealed record ModuleComparison(string Module, bool Changed, bool HasCurrent)
{
    /// <summary>True if the inputs come from open event-time windows, which have fewer entries than those of live calls.</summary>
    public bool Partial { get; init; }

    /// <summary>True if the rehearsal has vectorized calls, in which one random event affects many stations.</summary>
    public bool Grouped { get; init; }

    /// <summary>The stations for which a version was called.</summary>
    public int Stations { get; set; }

    /// <summary>The stations for which both versions have a result. <see cref="Fields"/> covers their last such results.</summary>
    public int Compared { get; set; }

    /// <summary>The stations that fail only with the current version.</summary>
    public int Repaired { get; set; }

    /// <summary>True if the failures of the current version show that the module can fail by chance.</summary>
    [JsonIgnore]
    public bool IsFlaky => Repaired > 0;

    public VersionTotals Current { get; set; }
    public VersionTotals New { get; set; }

    /// <summary>The fields of the results by their paths.</summary>
    public OrderedDictionary<string, FieldComparison> Fields { get; init; } = new(StringComparer.Ordinal);

    /// <summary>The errors that only the new version has.</summary>
    public List<ErrorGroup> Errors { get; init; } = [];

    public List<DifferenceCount> Differences { get; init; } = [];

    /// <summary>Adds up the comparisons of several nodes. A node that has the current version outranks those that lack it.</summary>
    public static ModuleComparison Merge(IReadOnlyList<ModuleComparison> all)
    {
        var hasComparison = all.Any(part => part is { HasCurrent: true, Stations: > 0 });
        var parts = all.Where(part => part.HasCurrent || !hasComparison).ToList();
        var total = new ModuleComparison(parts[0].Module, parts.Exists(part => part.Changed), parts.TrueForAll(part => part.HasCurrent))
        {
            Partial = parts[0].Partial,
            Grouped = parts[0].Grouped,
            Stations = parts.Sum(part => part.Stations),
            Compared = parts.Sum(part => part.Compared),
            Repaired = parts.Sum(part => part.Repaired),
            Differences = [.. parts.SelectMany(part => part.Differences).GroupBy(one => (one.Kind, one.Field))
                .Select(alike => alike.MaxBy(one => one.Confirmed)! with { Stations = alike.Sum(one => one.Stations) })],
        };
        foreach (var part in parts)
        {
            total.Current += part.Current;
            total.New += part.New;
            part.Errors.ForEach(total.AddError);
            foreach (var (path, field) in part.Fields) total.AddField(path, field.Current, field.New);
        }

        return total;
    }

    public void Add(string station, RunPair pair)
    {
        if (pair.New.WasCalled || pair.Current?.WasCalled == true) Stations++;
        if (pair is { Current.Failure: not null, New.HasSucceeded: true }) Repaired++;
        var isTimed = pair.New.HasSucceeded && pair.Current?.HasSucceeded != false;
        Current += TotalsOf(pair.Current, isTimed);
        New += TotalsOf(pair.New, isTimed);
        if (pair is { IsNewFailure: true, New.Failure.Reason: var error }) AddError(new(ErrorGroup.IdOf(Module, error, station), error, 1, station));
        if (pair.Results.LastOrDefault() is not ({ } before, { } after)) return;
        Compared++;
        foreach (var path in before.Fields.Keys.Union(after.Fields.Keys))
            AddField(path, FieldTotals.Of(before.Fields.GetValueOrDefault(path)), FieldTotals.Of(after.Fields.GetValueOrDefault(path)));
    }

    private static VersionTotals TotalsOf(ModuleRun? run, bool isTimed)
    {
        if (run is null) return default;
        var totals = new VersionTotals(Failed: run.Failure is null ? 0 : 1, Results: run.HasResult ? 1 : 0, Timed: 0, TotalMs: 0);
        return isTimed ? totals with { Timed = 1, TotalMs = run.DurationMs!.Value } : totals;
    }

    private void AddField(string path, FieldTotals current, FieldTotals next)
    {
        var isKnown = Fields.TryGetValue(path, out var known);
        if (isKnown || Fields.Count < ResultProfile.FieldsMax) Fields[path] = new(known.Current + current, known.New + next);
    }

    private void AddError(ErrorGroup error)
    {
        var index = Errors.FindIndex(known => known.Id == error.Id);
        if (index < 0) Errors.Add(error);
        else Errors[index] = Errors[index] with { Stations = Errors[index].Stations + error.Stations };
    }
}
