using System.Globalization;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Node.Offline;
using Analytics.Actors.Tool.Offline;

namespace Analytics.Actors.Tool.Recompute;

/// <summary>What <c>recompute</c> computes. The times are Unix milliseconds, and the end is exclusive.</summary>
/// <param name="Station">The only station, or null for all stations.</param>
internal sealed record RecomputeRequest(
    PipelineConfiguration Pipeline, long PipelineVersion, string Name, long SinceMs, long UntilMs, string? Station)
{
    public ModuleConfiguration Module => Pipeline.Modules[Name];

    /// <summary>The versions of the modules in the cluster. Empty if the local code need not match them.</summary>
    public IReadOnlyDictionary<string, string> DeployedVersions { get; init; } = new Dictionary<string, string>();

    /// <summary>True if local code with another version is an error.</summary>
    public bool NeedsDeployedCode { get; init; }

    /// <summary>The <see cref="RecordSize"/> above which an upload is divided.</summary>
    public int UploadBytesMax { get; init; } = int.MaxValue;

    /// <inheritdoc cref="RecomputePublisher.RejectedAboveBytes"/>
    public int RejectedAboveBytes { get; init; } = int.MaxValue;
}

/// <summary>Collects the uploads of one module and time range from an offline run.</summary>
internal sealed class RecomputeObserver(RecomputeRequest request, PastCalls calls, RecomputeSpool<SpooledUpload> uploads) : IOfflineObserver
{
    // The number of uploads that each station has had at its latest time.
    private readonly Dictionary<string, (long TimeMs, int Count)> latest = new(StringComparer.Ordinal);

    // The batches whose first revision is in the range, and which may get further revisions.
    private readonly HashSet<string> begun = new(StringComparer.Ordinal);

    // The number of revisions that the division of earlier uploads has added to each batch.
    private readonly Dictionary<string, int> addedRevisions = new(StringComparer.Ordinal);

    /// <summary>A batch that exceeds the largest record of an offline run, or null. It cannot be passed to a handler as a whole.</summary>
    public string? DividedBatch { get; private set; }

    /// <summary>The uploads that exceed the size limit although they have only one result.</summary>
    public long OversizedUploads { get; private set; }

    public long Results { get; private set; }
    public long CallsWithoutResult { get; private set; }

    /// <summary>The failed calls of the module and its dependencies. Those before the range count too, because they can change a private state.</summary>
    public long FailedCalls { get; private set; }

    /// <summary>The number of uploads whose batch id differs from the live one.</summary>
    public long Renamed { get; private set; }

    /// <summary>The virtual time of the first executed call of each module.</summary>
    public Dictionary<string, long> FirstCallMs { get; } = new(StringComparer.Ordinal);

    /// <summary>The reason of the latest call without a result.</summary>
    public string? Reason { get; private set; }

    /// <summary>
    /// Returns the declaration and the station of a batch that a live shard has named after its call counter, or null for any other batch.
    /// No record determines that number.
    /// </summary>
    public static string? NumberedPrefix(PipelineConfiguration pipeline, string batchId, string station) =>
        batchId.Split(':') is [var topic, _, .., { Length: > 0 } number] && number.All(char.IsAsciiDigit)
            && batchId == $"{topic}:{station}:{number}"
        && (pipeline.Topics.GetValueOrDefault(topic) is { BatchesByRecord: false } || pipeline.IsItemTopic(topic)) ? $"{topic}:{station}" : null;

    public CallOutcome? OnCall(OfflineRunner runner, ModuleCall call)
    {
        if (call.Module.HandlerOf is null && calls.IsNeeded(call)) FirstCallMs.TryAdd(call.Module.Name, call.Input.TimeMs);
        return calls.Run(call, runner.Groups);
    }

    public void OnEvent(OfflineRunner runner, ShardEvent happened)
    {
        if (happened is CallEnded { IsFinal: true, Outcome: CallOutcomeKind.Error or CallOutcomeKind.Timeout }) FailedCalls++;
        if (runner.NowMs < request.SinceMs) return;
        if (happened is Uploaded uploaded && uploaded.Topic == request.Module.OutputTopic) Add(uploaded, runner.NowMs);
        if (happened is UploadDivided divided && divided.Module == request.Name) DividedBatch = divided.BatchId;
        if (happened is not CallEnded { IsFinal: true } ended || ended.Module != request.Name || ended.Reason == PastCalls.Skipped.Reason)
            return;
        if (ended.Outcome == CallOutcomeKind.Nothing)
        {
            CallsWithoutResult++;
            Reason = ended.Reason;
        }
    }

    private void Add(Uploaded uploaded, long nowMs)
    {
        // A window batch that is still open at the end of the range lacks its later outcomes.
        if (request.Module.Batch.Kind == BatchKind.Window && nowMs >= request.UntilMs) return;
        var upload = RecomputedUpload.Read(uploaded.Standard.Span)!;
        if (upload.Module != request.Name
            || (request.Station is { } station && upload.Outcomes().All(outcome => outcome.Station != station))) return;
        string? renamed = null;
        if (upload.BatchId is { } id && NumberedPrefix(request.Pipeline, id, upload.Outcomes().First().Station) is { } prefix)
        {
            renamed = $"{prefix}:recomputed-{TimeId(prefix, nowMs)}";
            Renamed++;
        }

        var json = upload.Write(new UploadChanges(request.Station, renamed, request.PipelineVersion));
        var lacksStations = request.Station is not null && (upload.Revision > 1 || upload.Outcomes().Skip(1).Any());
        var spooledId = renamed ?? upload.BatchHeader ?? TimeId(upload.Key, nowMs);
        var isFirst = uploaded.Revision is { Number: 1 };
        var mayBeRevised = request.Module.Batch.Kind == BatchKind.Window || uploaded.Revision is { IsComplete: false };
        if (isFirst && mayBeRevised) begun.Add(spooledId);
        var isComplete = uploaded.Revision is { IsComplete: true } && (isFirst || begun.Contains(spooledId)) && !lacksStations;
        var parts = Divide(spooledId, json, upload);
        OversizedUploads += parts.Count(part => RecordSize.Of(part.Length, spooledId, spooledId, upload.Version) > request.RejectedAboveBytes);
        foreach (var part in parts) uploads.Add(new SpooledUpload(spooledId, part, isComplete && part == parts[^1]));
        Results += request.Station is null ? upload.ResultCount : Math.Min(1, upload.ResultCount);
    }

    private List<byte[]> Divide(string id, byte[] json, RecomputedUpload upload)
    {
        var added = addedRevisions.GetValueOrDefault(id);
        var bytesMax = request.UploadBytesMax - RecordSize.Of(0, id, id, upload.Version);
        if ((added == 0 && json.Length <= bytesMax) || UploadDivider.Read(json)?.Divide(bytesMax, upload.Revision + added) is not [_, ..] parts) return [json];
        addedRevisions[id] = added + parts.Count - 1;
        return parts.ConvertAll(part => part.Value);
    }

    // The time alone is not unique, because a station can have several records per millisecond.
    private string TimeId(string key, long timeMs)
    {
        var (newestMs, count) = latest.GetValueOrDefault(key, (long.MinValue, 0));
        (newestMs, count) = latest[key] = timeMs > newestMs ? (timeMs, 1) : (newestMs, count + 1);
        return string.Create(CultureInfo.InvariantCulture, $"{newestMs}-{count}");
    }
}
