namespace Analytics.Actors.Tool.Demo.Verification;

/// <summary>The state of a batch whose uploads so far have left stations missing.</summary>
internal sealed class OpenBatch
{
    public int Revision { get; set; }

    /// <summary>The stations that had no outcome yet. Only these may appear in later revisions.</summary>
    public HashSet<string> Missing { get; } = [];
    public long ReadMs { get; set; }
}

/// <summary>Checks one upload against the stations that its batch must cover.</summary>
internal static class BatchCheck
{
    /// <summary>Returns the faults that the upload has on its own: missing fields, and counts that do not match its lists.</summary>
    public static IReadOnlyList<string> CheckFormat(DemoUpload upload, string? moduleOfTopic, bool isLegacy)
    {
        var faults = new List<string>();
        if (moduleOfTopic is not null && upload.Module != moduleOfTopic) faults.Add("an upload's module does not match its topic");
        if (!upload.HasTimestamp) faults.Add("an upload has no timestamp");
        if (string.IsNullOrEmpty(upload.BatchId)) faults.Add("an upload has no batch_id");
        if (upload.Stations is null) faults.Add(isLegacy ? "an upload has no results" : "an upload has no stations");
        if (upload.Failed is null || upload.Missing is null) faults.Add("an upload has no \"failed\" list or no \"missing\" list");
        if (upload.Revision is not >= 1) faults.Add("an upload has no revision");
        if (upload.Stations is not null && upload.StationCount != upload.Stations.Count) faults.Add("station_count does not match the number of stations");
        return faults;
    }

    /// <summary>Returns the faults of an upload in relation to its batch.</summary>
    /// <param name="upload">An upload that has passed <see cref="CheckFormat"/>.</param>
    /// <param name="expected">The stations in the batch's record.</param>
    /// <param name="before">The state after the earlier revisions, or null for the first revision.</param>
    public static IReadOnlyList<string> InBatch(DemoUpload upload, IReadOnlyCollection<string> expected, OpenBatch? before)
    {
        var faults = new List<string>();
        var revision = upload.Revision!.Value;
        if (before is null && revision != 1) faults.Add("a later revision arrived before revision 1");
        if (before is not null && revision <= before.Revision) faults.Add("a batch revision was uploaded twice");
        if (before is not null && revision > before.Revision + 1) faults.Add("a revision is missing");
        if (upload.ExpectedCount != expected.Count) faults.Add("expected_count does not match the number of stations in the record");

        var seen = new HashSet<string>();
        var mayAppear = before is null ? expected as IReadOnlySet<string> ?? expected.ToHashSet() : before.Missing;
        foreach (var station in upload.Stations!.Concat(upload.Failed!).Concat(upload.Missing!))
        {
            if (!seen.Add(station)) faults.Add("a station appears twice in an upload");
            else if (!mayAppear.Contains(station))
                faults.Add(before is null ? "a station does not belong to the batch" : "a late station was not listed as missing");
        }

        var absentCount = mayAppear.Count - upload.Stations!.Count - upload.Failed!.Count;
        if (upload.MissingCount is { } counted && counted != absentCount) faults.Add("missing_count does not match the number of missing stations");
        return faults;
    }

    /// <summary>Returns the batch's state after an upload, or null if every station is accounted for.</summary>
    public static OpenBatch? After(DemoUpload upload, IReadOnlyCollection<string> expected, OpenBatch? before, long readMs)
    {
        var open = before ?? new OpenBatch();
        open.Revision = upload.Revision!.Value;
        open.ReadMs = readMs;
        if (before is null) open.Missing.UnionWith(upload.MissingCount is null ? upload.Missing! : expected);
        open.Missing.ExceptWith(upload.Stations!.Concat(upload.Failed!));
        return open.Missing.Count == 0 ? null : open;
    }
}
