namespace Analytics.Actors.Tool.Reporting.Statuses;

/// <summary>What the user has said about a history of statuses. A null property is detected.</summary>
internal sealed record StatusChoices(StatusValues Values)
{
    public string? Station { get; init; }
    public string? Gun { get; init; }
    public string? Time { get; init; }
    public string? Status { get; init; }
    public string? ErrorCode { get; init; }

    /// <summary>The time between two polls, or 0 for a history of changes.</summary>
    public long? PollMs { get; init; }

    /// <summary>True if the user says that the rows are statuses.</summary>
    public bool AreStatuses { get; init; }
}
