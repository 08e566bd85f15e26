namespace Analytics.Actors.Core.Transforms;

/// <summary>The memory that the transforms of all threads of a process share. It only delays a transform, and never changes its outcome.</summary>
internal interface ITransformMemory
{
    /// <summary>Returns when the calling thread may hold this many bytes in total. The value 0 releases the thread's memory.</summary>
    void Hold(long bytes);
}

/// <summary>
/// Limits the memory of the transforms of one record. It adds up the sizes of <see cref="TokenSizes"/> before the values are allocated. It does not measure
/// the heap, because every node must reach the same verdict for a record.
/// </summary>
internal sealed class MemoryBudget(ITransformMemory? shared = null)
{
    public const long BytesMax = 256 * 1024 * 1024;

    /// <summary>A record that needs less than this takes no shared memory.</summary>
    public const long StepBytes = 1024 * 1024;

    private long heldBytes = StepBytes;

    public long UsedBytes { get; private set; }

    /// <summary>Forgets all values except those of the given size.</summary>
    public void Reset(long keptBytes) => UsedBytes = keptBytes;

    /// <summary>Returns the shared memory. No value of the record may be reachable afterwards.</summary>
    public void Release()
    {
        if (heldBytes > StepBytes) shared?.Hold(0);
        heldBytes = StepBytes;
        UsedBytes = 0;
    }

    /// <summary>Counts memory that may stay in use until the evaluation ends.</summary>
    /// <exception cref="TransformException">The budget is exhausted.</exception>
    public void Spend(long bytes)
    {
        Require(bytes);
        UsedBytes += bytes;
    }

    /// <summary>Checks that there is room for the temporary memory of the next step.</summary>
    /// <exception cref="TransformException">The budget is exhausted.</exception>
    public void Require(long bytes)
    {
        if (!TryRequire(bytes))
        {
            throw new TransformException(
                $"the record and the values that the expression builds need more than {BytesMax >> 20} MB of memory. Send the data in several smaller records");
        }
    }

    public bool TryRequire(long bytes)
    {
        var totalBytes = UsedBytes + bytes;
        if (totalBytes <= heldBytes) return true;
        if (totalBytes > BytesMax) return false;
        heldBytes = Math.Min(totalBytes + StepBytes, BytesMax);
        shared?.Hold(heldBytes);
        return true;
    }
}
