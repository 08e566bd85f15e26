using Analytics.Actors.Node.Hosting.Calls;
using Analytics.Actors.Node.Hosting.Rehearsals;
using Analytics.Actors.Node.Hosting.Rehearsals.Comparing;
using Analytics.Actors.Node.Modules;

namespace Analytics.Actors.Node.Http.Contract;

/// <summary>The largest size of the unpacked files, and the platform of the node.</summary>
internal sealed record UploadLimitView(long BytesMax, string? Platform) : ApiRecord;

/// <summary>A stored archive.</summary>
/// <param name="Archive">The SHA-256 hash of the archive.</param>
/// <param name="Bytes">The size after unpacking.</param>
internal sealed record ArchiveView(string Archive, int Files, long Bytes) : ApiRecord;

/// <summary>The pipeline of a version, and the places of its code.</summary>
internal sealed record CodeListing(long Version, string Text, IReadOnlyList<ListedCode> Modules) : ApiRecord;

/// <param name="Archive">Null if the code is in the folders of the nodes.</param>
/// <param name="Restored">True if an automatic rollback has selected the archive.</param>
internal sealed record ListedCode(string Module, string? Archive, bool Restored) : ApiRecord;

/// <param name="Text">The content of pipeline.json.</param>
/// <param name="Archive">The hash that the upload has returned.</param>
/// <param name="By">The name of the operator who issues the command.</param>
/// <param name="Expected">Deploy only if this version is the current one.</param>
/// <param name="Accepted">The ids of errors from a rehearsal that must cause no automatic rollback.</param>
internal sealed record DeployOrder(
    string Text, string Archive, string? By = null, string? Comment = null, long? Expected = null,
    IReadOnlyList<string>? Accepted = null) : ApiRequest;

/// <param name="Version">Without a version, only the last deployment is undone.</param>
/// <param name="By">The name of the operator who issues the command.</param>
/// <param name="Expected">Roll back only if this version is the current one.</param>
internal sealed record RollbackOrder(long? Version = null, string? By = null, string? Comment = null, long? Expected = null) : ApiRequest;

/// <summary>A plan, and the result of a rehearsal, a deployment or a rollback.</summary>
internal record DeployedPlanView : AppliedPlanView
{
    public DeployedPlanView()
    {
    }

    public DeployedPlanView(AppliedPlanView known)
        : base(known)
    {
    }

    /// <summary>The changed module versions of a deployment or a rollback.</summary>
    public string Summary { get; init; } = "";

    /// <summary>The version that deployed the new code, or 0.</summary>
    public long DeployedVersion { get; init; }

    /// <summary>The modules whose version has changed.</summary>
    public IReadOnlyList<string> Changed { get; init; } = [];

    /// <summary>The version to which a rollback returns.</summary>
    public long? Restores { get; init; }

    /// <summary>The nodes that have loaded the code.</summary>
    public IReadOnlyList<string> Loaded { get; init; } = [];

    /// <summary>The nodes that keep other versions of native libraries until they restart.</summary>
    public IReadOnlyList<NeededRestart> Restarts { get; init; } = [];

    /// <summary>The nodes that are down or starting. They get the code from the store.</summary>
    public IReadOnlyList<string> Absent { get; init; } = [];

    /// <summary>Null if nothing was rehearsed.</summary>
    public RehearsalReport? Rehearsal { get; init; }
}

/// <summary>A node that keeps other versions of these native libraries until it restarts.</summary>
internal sealed record NeededRestart(string Node, IReadOnlyList<string> Libraries) : ApiRecord;

internal sealed record CompareOrder(long Current, string Text, IReadOnlyList<int> Shards, string? Archive = null, string? By = null) : ApiRequest;

/// <param name="Restored">The archives of single modules.</param>
internal sealed record PrepareOrder(
    long Current, string Text, IReadOnlyDictionary<string, string?> Restored, string? Archive = null, string? By = null) : ApiRequest;

/// <summary>Whether a node has loaded the code of a pipeline.</summary>
/// <param name="Versions">The running version and the loaded version of each module. Only prepare lists them.</param>
/// <param name="StaleLibraries">The native libraries that the node uses only after a restart.</param>
/// <param name="Rehearsal">Only compare returns it.</param>
internal sealed record CodeReportView(
    IReadOnlyList<CodeProblem> Problems, IReadOnlyList<VersionChange> Versions, IReadOnlyList<string> StaleLibraries,
    RehearsalReport? Rehearsal = null) : ApiRecord
{
    public static CodeReportView Of(CodeCheck check) => new(check.Problems, check.Versions, check.StaleLibraries);
}

/// <summary>The state of the deployed code in the whole cluster.</summary>
/// <param name="Version">The current version.</param>
/// <param name="DeployedVersion">The version that deployed the current code, or 0.</param>
/// <param name="Archive">Null if the code is in the folders of the nodes.</param>
/// <param name="Trials">The changed modules. New failures roll back those that have previous code.</param>
/// <param name="RolledBack">The automatic rollbacks since the last deployment or manual rollback.</param>
internal sealed record DeploymentView(
    long Version, long DeployedVersion, string? Archive, IReadOnlyList<TrialView> Trials, IReadOnlyList<RollbackView> RolledBack,
    IReadOnlyList<NodeDeploymentView> Nodes) : ApiRecord;

/// <summary>A module whose new code can still be rolled back automatically.</summary>
internal sealed record TrialView(string Module, long Version, bool HasPrevious, bool HasWorked, IReadOnlyList<string> Dependents) : ApiRecord;

/// <summary>An automatic rollback since the last deployment.</summary>
internal sealed record RollbackView(string Module, string Text) : ApiRecord;

/// <summary>The deployed code on one node.</summary>
/// <param name="Rehearsals">The stations of the running rehearsals.</param>
/// <param name="Comparing">Whether the node is comparing failed calls with the previous code.</param>
internal sealed record NodeDeploymentView(
    string Node, long Version, IReadOnlyList<CodeCallsView> Modules, IReadOnlyList<RehearsalProgress> Rehearsals, bool Comparing) : ApiRecord;

/// <summary>The calls of a module or batch handler on one node.</summary>
/// <param name="Successes">Successful calls of the current code.</param>
/// <param name="Failures">Failed calls of the current code.</param>
/// <param name="LastError">Set while the module is suspended or fails in every call.</param>
/// <param name="RepeatedCalls">Failed or canceled attempts whose calls stayed pending, since the node started.</param>
/// <param name="FailedCalls">Calls that ended with a failure, since the node started.</param>
/// <param name="InFirstBatch">Whether the node still works on the first record of the current code.</param>
internal sealed record CodeCallsView(
    string Module, long Successes, long Failures, string? LastError, long RepeatedCalls, long FailedCalls, bool InFirstBatch) : ApiRecord;
