namespace Analytics.Actors.Engine.Checkpoints;

/// <summary>
/// Makes all nodes agree on which records have an unknown schema. A registry may learn a schema between the requests of two nodes. Without
/// agreement, the station's shard could then skip a record for which no other shard writes a dead letter.
/// </summary>
internal interface ISchemaVerdictStore
{
    /// <summary>
    /// Atomically records the first verdict for a slot of records, and returns all verdicts for the schema. Once a schema is known, no further slot
    /// becomes unknown.
    /// </summary>
    /// <param name="schema">The topic and the schema id, in printable ASCII.</param>
    /// <param name="slot">A number that all nodes derive from the record.</param>
    /// <param name="isKnown">True if the registry has returned the schema to the caller.</param>
    ValueTask<SchemaVerdict> DecideSchemaAsync(string schema, long slot, bool isKnown, CancellationToken cancellation);
}

/// <summary>The cluster-wide decision on which records of a schema are decoded.</summary>
/// <param name="IsKnown">The records of all slots other than <paramref name="UnknownSlots"/> are decoded.</param>
/// <param name="UnknownSlots">The records of these slots become dead letters.</param>
internal sealed record SchemaVerdict(bool IsKnown, IReadOnlySet<long> UnknownSlots)
{
    public static readonly SchemaVerdict None = new(false, new HashSet<long>());

    public bool Covers(long slot) => IsKnown || UnknownSlots.Contains(slot);

    /// <summary>The verdict after a node has asked the registry for a record of this slot.</summary>
    public SchemaVerdict With(long slot, bool isKnown) =>
        Covers(slot) ? this : isKnown ? this with { IsKnown = true } : this with { UnknownSlots = new HashSet<long>(UnknownSlots) { slot } };
}
