namespace Analytics.Actors.Tool.Topics;

/// <summary>Keeps only the newest uploads that together have a number of results, so the memory does not depend on how many uploads are read.</summary>
internal sealed class NewestUploads(int resultsMax)
{
    private readonly PriorityQueue<ModuleUpload, (long TimeMs, long Sequence, TailPosition Place)> kept = new();
    private long resultCount;

    /// <summary>True if an older upload or result was left out.</summary>
    public bool HasOlder { get => field || resultCount > resultsMax; private set; }

    public void Add(ModuleUpload upload)
    {
        kept.Enqueue(upload, (upload.Place.TimeMs, upload.Sequence, upload.Place));
        resultCount += upload.Count;
        while (resultCount - kept.Peek().Count >= resultsMax)
        {
            resultCount -= kept.Dequeue().Count;
            HasOlder = true;
        }
    }

    /// <summary>Returns the uploads, newest first. The last one may be truncated.</summary>
    public List<ModuleUpload> ToList()
    {
        List<ModuleUpload> uploads = [.. kept.UnorderedItems.OrderByDescending(item => item.Priority).Select(item => item.Element)];
        var surplus = (int)(resultCount - resultsMax);
        if (surplus > 0) uploads[^1] = uploads[^1] with { Results = [.. uploads[^1].Results.SkipLast(surplus)], Omitted = surplus };
        return uploads;
    }
}
