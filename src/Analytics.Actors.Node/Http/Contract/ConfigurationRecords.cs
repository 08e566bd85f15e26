namespace Analytics.Actors.Node.Http.Contract;

/// <param name="Code">How this version changed the deployed code. Empty if it did not.</param>
internal sealed record VersionView(long Version, string By, long Applied, string Comment, string? Code) : ApiRecord;

/// <summary>A version of the pipeline.</summary>
/// <param name="Text">The content of this version's pipeline.json.</param>
/// <param name="Current">The latest version.</param>
internal sealed record ConfigurationView(
    long Version, string By, long Applied, string Comment, string? Code, string Text, long Current, IReadOnlyList<VersionView> History,
    IReadOnlyList<NodeVersionView> Nodes) : ApiRecord;

internal sealed record NodeVersionView(string Node, long Version) : ApiRecord;

/// <param name="Text">The content of a pipeline.json file.</param>
/// <param name="By">The name of the operator who issues the command.</param>
/// <param name="Comment">The reason for the change: one line of at most 200 characters.</param>
/// <param name="Expected">Apply the pipeline only if this is the current version.</param>
internal sealed record PipelineOrder(string Text, string? By = null, string? Comment = null, long? Expected = null) : ApiRequest;

/// <summary>What a pipeline would change as the next version.</summary>
internal record PlanView : ApiRecord
{
    public long Current { get; init; }

    public bool Refused { get; init; }

    public bool Unchanged { get; init; }

    /// <summary>Validation errors in the pipeline text.</summary>
    public IReadOnlyList<string> Problems { get; init; } = [];

    /// <summary>Changes that cannot be made while nodes run.</summary>
    public IReadOnlyList<ChangeView> Refusals { get; init; } = [];

    public IReadOnlyList<ChangeView> Changes { get; init; } = [];

    /// <summary>Routing rules that take effect from a specific offset.</summary>
    public IReadOnlyList<RuleChangeView> Routing { get; init; } = [];

    public IReadOnlyList<string> Warnings { get; init; } = [];
}

/// <param name="Destructive">Whether stored data or pending calls are lost.</param>
internal sealed record ChangeView(string What, string Change, string Effect, bool Destructive) : ApiRecord;

internal sealed record RuleChangeView(string Rule, string? From, string? To) : ApiRecord;

/// <summary>A plan, and the result of applying it.</summary>
internal record AppliedPlanView : PlanView
{
    public AppliedPlanView()
    {
    }

    public AppliedPlanView(PlanView known)
        : base(known)
    {
    }

    /// <summary>Whether the pipeline was applied.</summary>
    public bool Applied { get; init; }

    /// <summary>The number of the new version.</summary>
    public long? Version { get; init; }

    /// <summary>A version that was applied concurrently. If set, this pipeline was not applied.</summary>
    public long? Conflict { get; init; }

    /// <summary>The offsets from which the new rules take effect.</summary>
    public IReadOnlyList<RuleOffsetView> FromOffsets { get; init; } = [];
}

/// <summary>The offset from which new rules take effect in a partition.</summary>
internal sealed record RuleOffsetView(string Topic, int Partition, int Incarnation, long From) : ApiRecord;
