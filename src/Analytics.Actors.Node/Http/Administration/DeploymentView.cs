using Analytics.Actors.Node.Hosting.Rehearsals;

namespace Analytics.Actors.Node.Http.Administration;

/// <summary>The state of the deployed code in the whole cluster.</summary>
/// <param name="Version">The current version of the pipeline.</param>
/// <param name="DeployedVersion">The version that has deployed the code.</param>
internal sealed record DeploymentView(
    long Version, long DeployedVersion, string? Archive, IReadOnlyList<TrialView> Trials, IReadOnlyList<RollbackView> RolledBack,
    IReadOnlyList<NodeDeploymentView> Nodes)
{
    public const string Route = "/api/v1/deployment";
}

/// <summary>A module whose new code can still be rolled back automatically.</summary>
internal sealed record TrialView(string Module, long Version, bool HasPrevious, bool HasWorked)
{
    public IReadOnlyList<string> Dependents { get; init; } = [];
}

/// <summary>An automatic rollback since the last deployment.</summary>
internal sealed record RollbackView(string Module, string Text);

/// <summary>The deployed code on one node.</summary>
/// <param name="Comparing">True while the node compares failing code with its previous version.</param>
internal sealed record NodeDeploymentView(
    string Node, long Version, IReadOnlyList<CodeCallsView> Modules, IReadOnlyList<RehearsalProgress> Rehearsals, bool Comparing);

/// <summary>The calls of a module or batch handler on one node.</summary>
/// <param name="LastError">Null unless the module is failing.</param>
internal sealed record CodeCallsView(string Module, long Successes, long Failures, string? LastError, long RepeatedCalls, long FailedCalls, bool InFirstBatch);
