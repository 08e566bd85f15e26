using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Pipeline.History;
using Analytics.Actors.Core.Records.Binary;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Engine.Routing;
using Analytics.Actors.Kafka;
using Analytics.Actors.Tool.Offline;
using Analytics.Actors.Tool.Terminal;
using Analytics.Actors.Tool.Topics;

namespace Analytics.Actors.Tool.Recompute;

/// <summary>Produces recomputed uploads to a module's output topic, in order.</summary>
internal sealed class RecomputePublisher(KafkaTarget target, RecomputeRequest request, TextWriter error, RecomputeHandler? handler = null)
{
    // A published upload has a longer revision number than the computed one.
    private const int RevisionBytes = 10;

    // An upload is written after its record has arrived, but the clocks of producers and nodes differ.
    private const long ClockMarginMs = 24 * 3_600_000;

    // Each run is a writer of its own in aa-origin. Consumers that track sequence numbers per writer therefore skip neither its uploads nor
    // a node's.
    private readonly string writer = RandomNumberGenerator.GetHexString(12, lowercase: true);
    private int partitions;
    private ShardSettings? limits;
    private RecomputeSender? sender;

    /// <summary>The number of uploads that the brokers have acknowledged.</summary>
    public int Published => sender?.Published ?? 0;

    /// <summary>The number of uploads that exceed the size limit.</summary>
    public int TooLarge { get; private set; }

    public RecomputeHandler? Handler => handler;

    /// <summary>The record size above which an upload is divided. A handler receives whole batches.</summary>
    /// <remarks>An upload cannot be divided after a rejection, so this is a size that fits without compression.</remarks>
    public int SpooledBytesMax => handler is null ? limits!.CautiousBytesMax(Topic) - RevisionBytes : int.MaxValue;

    /// <summary>The record size above which the rejection of an upload is certain.</summary>
    public int RejectedAboveBytes => handler is null ? limits!.UploadBytesMax(Topic) : int.MaxValue;

    private string Topic => request.Module.OutputTopic;

    /// <summary>Looks up the output topic and its size limit.</summary>
    public async Task PrepareAsync(CancellationToken cancellation)
    {
        using var admin = new TopicAdmin(target.Kafka);
        partitions = await admin.GetPartitionCountAsync(Topic).WaitAsync(cancellation).ConfigureAwait(false)
            ?? throw target.NoTopic(Topic, [], " A node creates it when the module is enabled.");
        var configurations = await admin.GetConfigurationsAsync([Topic]).WaitAsync(cancellation).ConfigureAwait(false);
        limits = new ShardSettings
        {
            Pipeline = request.Pipeline, Group = target.Group, ShardCount = 1, StoreId = writer,
            RecordBytesMax = target.Kafka.MaxRecordBytes, TopicBytesMax = configurations.SizeLimits,
        };
    }

    /// <summary>Reads the output topic from the start of the range, and compares it with the uploads.</summary>
    public async Task<RecomputePlan> PlanAsync(RecomputeSpool<SpooledUpload> uploads, CancellationToken cancellation)
    {
        var module = request.Module;
        var fromMs = request.SinceMs - ClockMarginMs - LeadIn.BatchSpanMs(
            module) - module.Batch.RetentionMs - (module.Span?.CorrectionMs ?? 0);
        using var log = new KafkaLog(target);
        List<OffsetRange> ranges = [];
        foreach (var range in await log.RangesAsync([Topic], cancellation).ConfigureAwait(false))
            ranges.Add(fromMs <= 0
                ? range : range with { From = await log.OffsetAtAsync(range, fromMs, cancellation).ConfigureAwait(false) });
        using var reader = KafkaLog.Reader(target, ranges, cancellation);
        var progress = ProgressLine.ForStderr(error);
        var read = 0L;
        var total = ranges.Sum(range => range.End - range.From);
        var describe = () => string.Create(CultureInfo.InvariantCulture, $"Compared with {read:N0} of {total:N0} records of {Topic}");
        try
        {
            return RecomputePlan.Of(module.Name, uploads, reader.TakeAll().Select(record =>
            {
                read++;
                progress.Report(describe);
                return record;
            }), withHandler: handler is not null);
        }
        finally
        {
            progress.Clear();
        }
    }

    /// <exception cref="BrokerUnavailableException">The brokers do not acknowledge an upload.</exception>
    public async Task PublishAsync(
        RecomputeSpool<SpooledUpload> uploads, RecomputePlan plan, TimeProvider time, CancellationToken cancellation)
    {
        using var records = sender = new RecomputeSender(target.Kafka, Topic, limits!, time);
        await records.PrepareAsync(cancellation).ConfigureAwait(false);
        var progress = ProgressLine.ForStderr(error);
        var total = plan.Count;
        var sequences = new long[partitions];
        var describe = () => string.Create(CultureInfo.InvariantCulture, $"Published {Published:N0} of {total:N0} uploads");
        // The batches of which an upload is lacking. Their later uploads are not complete.
        var incomplete = new HashSet<string>(StringComparer.Ordinal);
        try
        {
            foreach (var (index, spooled) in uploads.Read().Index())
            {
                cancellation.ThrowIfCancellationRequested();
                if (!plan.IsSelected(index)) continue;
                var isDone = await PublishAsync(spooled with { IsComplete = spooled.IsComplete && !incomplete.Contains(spooled.Id) }).ConfigureAwait(false);
                if (!isDone) incomplete.Add(spooled.Id);
                progress.Report(describe);
            }

            await records.FlushAsync(cancellation).ConfigureAwait(false);
        }
        finally
        {
            progress.Clear();
        }

        // Returns false if the handler has failed, or if the upload is too large.
        async Task<bool> PublishAsync(SpooledUpload spooled)
        {
            var upload = RecomputedUpload.Read(spooled.Json)!;
            var revision = plan.RevisionOf(upload.Revision);
            var value = upload.Write(new UploadChanges(Revision: revision));
            if (handler is not null)
            {
                var outcome = await handler.CallAsync(upload.Key, value, time, cancellation).ConfigureAwait(false);
                if (outcome.Kind != CallOutcomeKind.Result) return outcome.IsSuccess;
                value = outcome.Json.ToArray();
            }

            // The offline run has written the same result as a row.
            var row = request.Module.UploadFormat == UploadFormat.Rows ? ResultRows.From(request.Module, value, request.Pipeline.TimeZone, out _) : null;
            value = row?.Value ?? value;
            var key = Encoding.UTF8.GetBytes(upload.Key);
            var partition = upload.BatchId is { } batchId ? Placement.OfBatch(batchId, partitions) : Murmur2.Partition(key, partitions);
            sequences[partition]++;
            var mark = handler is null ? null : $"{PayloadMark.Of(upload, revision)}";
            var headers = HeadersOf(spooled, upload, new Origin(writer, new ShardId(0), partition, sequences[partition]), revision, mark);
            if (row is { Header: var attributes }) headers = [.. headers, new RecordHeader(Header.Row, Encoding.UTF8.GetBytes(attributes))];
            var markBytes = mark is null ? 0 : RecordSize.OfHeader(PayloadMark.Header, mark.Length);
            var bytes = RecordSize.Of(value.Length, upload.Key, spooled.Id, upload.Version) + markBytes + RecordSize.OfRowHeader(row?.Header);
            var isAccepted = await records.SendAsync(new RecomputedRecord(partition, key, value, headers, bytes), cancellation).ConfigureAwait(false);
            if (!isAccepted) ReportTooLarge(upload, bytes);
            return isAccepted;
        }
    }

    private static RecordHeader[] HeadersOf(SpooledUpload spooled, RecomputedUpload upload, Origin origin, int revision, string? mark)
    {
        var version = UploadVersion.Read(spooled.Json);
        var place = new BatchRevision(revision, spooled.IsComplete);
        List<KeyValuePair<string, string>> headers =
        [
            new(Header.Origin, origin.ToString()), new(Header.Recomputed, "true"), new(upload.BatchHeader is null ? Header.ResultId : Header.Batch, spooled.Id),
            version.ModuleHeader, version.PipelineHeader,
        ];
        if (upload.BatchId is not null) headers.AddRange(place.RevisionHeader, place.CompleteHeader);
        if (mark is not null) headers.Add(new(PayloadMark.Header, mark));
        return [.. headers.Select(header => new RecordHeader(header.Key, Encoding.UTF8.GetBytes(header.Value)))];
    }

    private void ReportTooLarge(RecomputedUpload upload, int bytes)
    {
        TooLarge++;
        if (TooLarge > 1) return;
        error.WriteLine(
            $"The upload for {Tables.Visible(upload.Key)} is {bytes} bytes as a record, which exceeds the limit of {Topic}. "
            + "Raise the topic's max.message.bytes, up to maxRecordBytes.");
    }
}
