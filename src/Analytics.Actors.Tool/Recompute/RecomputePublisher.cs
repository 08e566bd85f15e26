using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Records.Binary;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Engine.Routing;
using Analytics.Actors.Kafka;
using Analytics.Actors.Tool.Offline;
using Analytics.Actors.Tool.Terminal;
using Analytics.Actors.Tool.Topics;

namespace Analytics.Actors.Tool.Recompute;

/// <summary>Produces recomputed uploads to a module's output topic, in order and with a bounded number in flight.</summary>
internal sealed class RecomputePublisher(KafkaTarget target, RecomputeRequest request, TextWriter error, RecomputeHandler? handler = null)
{
    private const int InFlightMax = 2_000, InFlightBytesMax = 16 * 1024 * 1024, BatchBytesMax = 1_000_000;

    // Covers the headers that only recomputed uploads have.
    private const int HeaderBytes = 64, MarkBytes = 72, RevisionBytes = 10;

    // An upload is written after its record has arrived, but the clocks of producers and nodes differ.
    private const long ClockMarginMs = 24 * 3_600_000;
    private static readonly TimeSpan AcknowledgeLimit = TimeSpan.FromSeconds(60);

    // Each run is a writer of its own in aa-origin. Consumers that track sequence numbers per writer therefore skip neither its uploads nor
    // a node's.
    private readonly string writer = RandomNumberGenerator.GetHexString(12, lowercase: true);
    private int partitions, topicBytesMax = int.MaxValue, uploadBytesMax;

    /// <summary>The number of uploads that the brokers have acknowledged.</summary>
    public int Published { get; private set; }

    /// <summary>The number of uploads that exceed the size limit.</summary>
    public int TooLarge { get; private set; }

    public RecomputeHandler? Handler => handler;

    /// <summary>The size limit of the uploads to publish, which get a longer revision number. A handler receives whole batches.</summary>
    public int SpooledBytesMax => handler is null ? uploadBytesMax - RevisionBytes : int.MaxValue;

    private string Topic => request.Module.OutputTopic;

    /// <summary>Looks up the output topic and its size limit.</summary>
    public async Task PrepareAsync(CancellationToken cancellation)
    {
        using var admin = new TopicAdmin(target.Kafka);
        partitions = await admin.GetPartitionCountAsync(Topic).WaitAsync(cancellation).ConfigureAwait(false)
            ?? throw target.NoTopic(Topic, [], " A node creates it when the module is enabled.");
        // The topic's limit applies after compression, to a size that only the producer knows.
        var limits = target.Kafka.IsCompressing
            ? new Dictionary<string, int>() : await admin.GetSizeLimitsAsync([Topic]).WaitAsync(cancellation).ConfigureAwait(false);
        topicBytesMax = limits.GetValueOrDefault(Topic, int.MaxValue);
        var settings = new ShardSettings
        {
            Pipeline = request.Pipeline, Group = target.Group, ShardCount = 1, StoreId = writer,
            RecordBytesMax = target.Kafka.MaxRecordBytes,
            TopicBytesMax = limits,
        };
        uploadBytesMax = settings.UploadBytesMax(Topic) - HeaderBytes - (handler is null ? 0 : MarkBytes);
    }

    /// <summary>Reads the output topic from the start of the range, and compares it with the uploads.</summary>
    public async Task<RecomputePlan> PlanAsync(RecomputeSpool<SpooledUpload> uploads, CancellationToken cancellation)
    {
        var module = request.Module;
        var fromMs = request.SinceMs - ClockMarginMs - KafkaLeadIn.BatchSpanMs(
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
        using var producer = PartitionProducer.WithoutGaps(target.Kafka, Math.Min(BatchBytesMax, topicBytesMax));
        await producer.PrepareAsync([Topic], AcknowledgeLimit).WaitAsync(cancellation).ConfigureAwait(false);
        var progress = ProgressLine.ForStderr(error);
        var total = plan.Count;
        var sequences = new long[partitions];
        var describe = () => string.Create(CultureInfo.InvariantCulture, $"Published {Published:N0} of {total:N0} uploads");
        var inFlight = new Queue<(Task<SendOutcome> Sent, int Bytes)>();
        var inFlightBytes = 0L;
        try
        {
            foreach (var (index, spooled) in uploads.Read().Index())
            {
                cancellation.ThrowIfCancellationRequested();
                if (!plan.IsSelected(index)) continue;
                var upload = RecomputedUpload.Read(spooled.Json)!;
                var revision = plan.RevisionOf(upload.Revision);
                var value = upload.Write(new UploadChanges(Revision: revision));
                if (handler is not null) value = await handler.CallAsync(upload.Key, value, time, cancellation).ConfigureAwait(false);
                if (value is null) continue;
                var key = Encoding.UTF8.GetBytes(upload.Key);
                if (value.Length + key.Length + Encoding.UTF8.GetByteCount(spooled.Id) > uploadBytesMax)
                {
                    if (TooLarge++ == 0) ReportTooLarge(upload, value.Length);
                    continue;
                }

                var partition = Murmur2.Partition(key, partitions);
                var origin = new Origin(writer, new ShardId(0), partition, ++sequences[partition]);
                var version = UploadVersion.Read(spooled.Json);
                RecordHeader[] headers =
                [
                    new(Header.Origin, Encoding.UTF8.GetBytes(origin.ToString())), new(Header.Recomputed, "true"u8.ToArray()),
                    new(upload.BatchHeader is null ? Header.ResultId : Header.Batch, Encoding.UTF8.GetBytes(spooled.Id)),
                    ToHeader(version.ModuleHeader), ToHeader(version.PipelineHeader),
                ];
                if (upload.BatchId is not null)
                {
                    var place = new BatchRevision(revision, spooled.IsComplete);
                    headers = [.. headers, ToHeader(place.RevisionHeader), ToHeader(place.CompleteHeader)];
                }

                if (handler is not null) headers = [.. headers, new(PayloadMark.Header, Encoding.UTF8.GetBytes($"{PayloadMark.Of(upload, revision)}"))];
                var sent = new TaskCompletionSource<SendOutcome>(TaskCreationOptions.RunContinuationsAsynchronously);
                // With the time of the original upload, retention would remove the record early, or the broker would refuse it.
                producer.Send(
                    new TopicPartition(Topic, partition), key, value, headers, time.GetUtcNow().ToUnixTimeMilliseconds(), sent.SetResult);
                inFlight.Enqueue((sent.Task, value.Length));
                inFlightBytes += value.Length;
                while (inFlight.Count > InFlightMax || inFlightBytes > InFlightBytesMax) await AwaitOldestAsync().ConfigureAwait(false);
            }

            while (inFlight.Count > 0) await AwaitOldestAsync().ConfigureAwait(false);
        }
        finally
        {
            progress.Clear();
        }

        static RecordHeader ToHeader(KeyValuePair<string, string> header) => new(header.Key, Encoding.UTF8.GetBytes(header.Value));

        async Task AwaitOldestAsync()
        {
            var (sent, bytes) = inFlight.Dequeue();
            SendOutcome outcome;
            try
            {
                outcome = await sent.WaitAsync(AcknowledgeLimit, cancellation).ConfigureAwait(false);
            }
            catch (TimeoutException)
            {
                throw new BrokerUnavailableException(
                    $"Cannot write to {Topic}: no acknowledgement within {AcknowledgeLimit.TotalSeconds:0} s.");
            }

            if (outcome.Result != SendResult.Sent) throw new BrokerUnavailableException($"Cannot write to {Topic}: {outcome.Error}");
            Published++;
            inFlightBytes -= bytes;
            progress.Report(describe);
        }
    }

    private void ReportTooLarge(RecomputedUpload upload, int bytes) => error.WriteLine(
        $"The upload for {Tables.Visible(upload.Key)} is {bytes} bytes, which exceeds the limit of {uploadBytesMax} bytes. "
        + $"Raise max.message.bytes of {Topic}, up to maxRecordBytes.");
}
