using System.Text.Json;
using System.Text.Json.Serialization;

namespace Analytics.Actors.Node.Hosting.Rehearsals.Comparing;

/// <summary>The result of a rehearsal on one node or in the whole cluster.</summary>
internal sealed record RehearsalReport
{
    /// <summary>The stations whose calls have ended.</summary>
    public int Stations { get; init; }

    /// <summary>The stations of the cluster that have data for the rehearsed modules.</summary>
    public int StationsTotal { get; init; }

    public IReadOnlyList<ModuleComparison> Modules { get; init; } = [];

    /// <summary>Problems that need consent and are no difference between results.</summary>
    public IReadOnlyList<string> Warnings { get; init; } = [];

    public IReadOnlyList<string> NotCompared { get; init; } = [];

    /// <summary>The versions of the libraries that the new code imports.</summary>
    public IReadOnlyList<LibraryVersion> Libraries { get; init; } = [];

    /// <summary>The lossy conversions of the new code. One is known if the current code has it too.</summary>
    public IReadOnlyList<RehearsedLoss> Losses { get; init; } = [];

    /// <summary>The fields that only a later release knows. The API passes them on.</summary>
    [JsonExtensionData]
    public Dictionary<string, JsonElement>? UnknownFields { get; set; }

    public bool HasFailures => Has(Findings.Rejected);

    public bool IsSuspicious => Warnings.Count > 0 || Losses.Any(loss => !loss.Known) || Has(Findings.Suspicious);

    /// <summary>Adds up the reports of the nodes, and judges the differences.</summary>
    public static RehearsalReport Merge(IReadOnlyList<RehearsalReport> parts)
    {
        var modules = parts.SelectMany(part => part.Modules).GroupBy(module => module.Module)
            .Select(module => Findings.Judge(ModuleComparison.Merge([.. module]))).ToList();
        var libraries = parts.SelectMany(part => part.Libraries).ToList();
        var mismatches = libraries.GroupBy(library => (library.Module, library.Name), (key, all) => (key.Name, Nodes: all.ToLookup(one => one.Version)))
            .Where(library => library.Nodes.Count > 1).Select(library => $"The nodes have different versions of {library.Name}: "
                + $"{string.Join("; ", library.Nodes.Select(nodes => $"{nodes.Key} on {string.Join(", ", nodes.Select(one => one.Node))}"))}.");
        return new RehearsalReport
        {
            Stations = parts.Sum(part => part.Stations),
            StationsTotal = parts.Select(part => part.StationsTotal).DefaultIfEmpty().Max(),
            Modules = modules,
            Warnings = [.. parts.SelectMany(part => part.Warnings).Union(mismatches)],
            NotCompared = [.. parts.SelectMany(part => part.NotCompared).Union(modules.Select(DescribeMissingEvidence).OfType<string>())],
            Libraries = libraries,
            Losses = [.. parts.SelectMany(part => part.Losses).OrderByDescending(loss => loss.Known).DistinctBy(loss => loss.Id)],
        };
    }

    private static string? DescribeMissingEvidence(ModuleComparison module) => module switch
    {
        { Stations: 0 } => $"{module.Module} was not called, because no rehearsed station has its input.",
        { HasCurrent: true, Current.Results: 0 } => $"The current version of {module.Module} has returned no result.",
        { Partial: true } => $"Complete event-time windows for {module.Module}. The calls had the entries of open windows.",
        _ => null,
    };

    private bool Has(string severity) => Modules.Any(module => module.Differences.Exists(difference => difference.Severity == severity));
}

/// <summary>A lossy conversion of the new code.</summary>
/// <param name="Known">True if the current code has it too.</param>
internal sealed record RehearsedLoss(string Id, string Text, bool Known);

internal sealed record LibraryVersion(string Node, string Module, string Name, string Version);
