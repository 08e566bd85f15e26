namespace Analytics.Actors.Engine.Checkpoints;

/// <summary>
/// The transactional id that may commit a shard's pending outputs. It is part of every checkpoint, so that the next owner can fence it.
/// </summary>
/// <remarks>Invariant: a claim is confirmed only after a checkpoint that was taken after its request has committed. That checkpoint has
/// passed the epoch check, so no other node owned the shard at that time.</remarks>
internal sealed class WriterClaim
{
    // The producer generation of the claim that waits for a checkpoint, that is being committed, and that has committed.
    private long? requested, taken, confirmed;

    /// <summary>Empty if no node with exactly-once output has claimed the shard.</summary>
    public string Writer { get; private set; } = "";

    public bool IsUnsaved => requested is not null;

    public void Restore(string writer) => Writer = writer;

    public void Request(string writer, long generation)
    {
        Writer = writer;
        requested = generation;
    }

    public void CheckpointTaken()
    {
        taken = requested;
        requested = null;
    }

    public void CheckpointCommitted() => confirmed = taken ?? confirmed;

    /// <summary>Returns the generation of the claim that has committed since the last call, or null.</summary>
    public long? TakeConfirmed()
    {
        var generation = confirmed;
        confirmed = null;
        return generation;
    }
}
