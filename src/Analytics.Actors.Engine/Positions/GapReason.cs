namespace Analytics.Actors.Engine.Positions;

/// <summary>Why consumption cannot continue at the stored position.</summary>
internal enum GapReason
{
    /// <summary>The log starts after the position, because the outage was longer than the retention.</summary>
    Trimmed,

    /// <summary>The topic was re-created. The offset of the last record read holds a different record, or the log ends before that offset.</summary>
    Recreated,

    /// <summary>The position is beyond the end of the log. The topic was re-created, or a broker failure lost the end of the log.</summary>
    BeyondEnd,

    /// <summary>An operator changed the position.</summary>
    Operator,
}
