using System.Runtime.InteropServices;
using System.Text;
using System.Text.Json.Nodes;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records.Binary;
using Analytics.Actors.Tool.Demo;
using Analytics.Actors.Tool.Demo.Fleet;
using Analytics.Actors.Tool.Demo.Verification;

namespace Analytics.Actors.Tests.Tool.Demo;

/// <summary>
/// Simulates Kafka and a fault-free cluster for a ledger. It assigns offsets to records and independently computes the checksums, uploads and dead
/// letters that must result. A test then corrupts one of them before it calls <see cref="Report"/>.
/// </summary>
internal sealed class FlawlessRun
{
    public const int Shards = 4;
    public const int Partitions = 3;
    private const long StartMs = 1_763_000_000_000;
    private readonly Dictionary<TopicPartition, long> offsets = [];
    private readonly Dictionary<(string, int), long> sequences = [];
    private readonly Dictionary<string, HashSet<string>> hasTopic = [];

    public FlawlessRun(PipelineConfiguration? pipeline = null, bool isExactlyOnce = false)
    {
        Pipeline = pipeline ?? DemoPipeline.Create();
        Ledger = new DemoLedger(Pipeline, Shards) { IsExactlyOnce = isExactlyOnce };
    }

    public PipelineConfiguration Pipeline { get; }
    public DemoLedger Ledger { get; }
    public List<(DemoRecord Record, int Partition, long Offset, long AckMs)> Acknowledgements { get; } = [];
    public Dictionary<ChecksumKey, EventChecksum> Checksums { get; } = [];
    public List<DeadLetterKey> DeadLetters { get; } = [];
    public List<UploadRecord> Uploads { get; } = [];
    public List<AppliedChecksum> ChecksumList =>
        [.. Checksums.Select(checksum =>
            new AppliedChecksum(checksum.Key.Shard, checksum.Key.Topic, checksum.Key.Partition, checksum.Value.Count, checksum.Value.Hash))];

    public static FlawlessRun OfFleet(
        int stations = 40, int seconds = 20, double rate = 100, PipelineConfiguration? pipeline = null, bool isExactlyOnce = false)
    {
        var run = new FlawlessRun(pipeline, isExactlyOnce);
        var fleet = new StationFleet(new FleetOptions { StartMs = StartMs, Stations = stations, RecordsPerSecond = rate });
        foreach (var record in fleet.Next(StartMs + seconds * 1000)) run.Play(record);
        return run;
    }

    public void Play(DemoRecord record)
    {
        var partition = (int)(Acknowledgements.Count % Partitions);
        ref var offset = ref CollectionsMarshal.GetValueRefOrAddDefault(offsets, new TopicPartition(record.Topic, partition), out _);
        var ackMs = record.TimestampMs + 3;
        Acknowledgements.Add((record, partition, offset, ackMs));
        if (record.Expectation.IsGlobal)
        {
            for (var shard = 0; shard < Shards; shard++) AddToChecksum(shard, new EventOffset(offset, 0, 0));
            Has("*", record.Topic);
        }

        foreach (var rejection in record.Expectation.Rejections)
            DeadLetters.Add(new DeadLetterKey(record.Topic, partition, offset, rejection.Index, rejection.Code));
        foreach (var stationEvent in record.Expectation.Events)
        {
            AddToChecksum(Murmur2.Partition(stationEvent.Station, Shards), new EventOffset(offset, stationEvent.Index, 0));
            Has(stationEvent.Station, record.Topic);
        }

        var stations = record.Expectation.Events.Select(stationEvent => stationEvent.Station).ToArray();
        if (stations.Length > 0) Upload(record.Topic, $"{record.Topic}:{partition}:{offset}", stations, ackMs);
        offset++;

        void AddToChecksum(int shard, EventOffset place)
        {
            ref var checksum = ref CollectionsMarshal.GetValueRefOrAddDefault(Checksums, new ChecksumKey(shard, record.Topic, partition), out _);
            checksum = new EventChecksum(checksum.Count + 1, checksum.Hash ^ place.Hash());
        }
    }

    public void Feed()
    {
        foreach (var (record, partition, offset, ackMs) in Acknowledgements) Ledger.Acknowledged(record, partition, offset, ackMs);
        foreach (var upload in Uploads) Ledger.UploadRead(upload);
        foreach (var deadLetter in DeadLetters) Ledger.DeadLetterRead(deadLetter);
    }

    public DemoReport Report()
    {
        Feed();
        return Ledger.Report(ChecksumList) with { Seconds = 20 };
    }

    /// <summary>Changes the JSON of one upload.</summary>
    public void Alter(int upload, Action<JsonObject> alter)
    {
        var json = JsonNode.Parse(Uploads[upload].Value.Span)!.AsObject();
        alter(json);
        Uploads[upload] = Uploads[upload] with { Value = Encoding.UTF8.GetBytes(json.ToJsonString()) };
    }

    /// <summary>Returns the index of the module's first upload with at least this many stations.</summary>
    public int IndexOfUpload(string module, int stations = 1) => Uploads.FindIndex(upload =>
    {
        var json = JsonNode.Parse(upload.Value.Span)!;
        return (string)json["module"]! == module && (json["stations"] ?? json["results"])!.AsArray().Count >= stations;
    });

    private bool Has(string station, string topic) => (CollectionsMarshal.GetValueRefOrAddDefault(hasTopic, station, out _) ??= []).Add(topic);

    private void Upload(string topic, string batchId, string[] stations, long nowMs)
    {
        var steps = Pipeline.Plans.Of(topic).Steps;
        var results = new string[steps.Length][];
        for (var index = 0; index < steps.Length; index++)
        {
            var (step, module) = (steps[index], steps[index].Module);
            var called = step.IsDirect ? stations : stations.Where(station => step.WaitsFor.Any(before => results[before].Contains(station)));
            var ready = results[index] = called.Where(station => module.RequiredTopics.All(required =>
                hasTopic.GetValueOrDefault(station)?.Contains(required) == true || hasTopic.GetValueOrDefault("*")?.Contains(required) == true)).ToArray();
            if (ready.Length == 0) continue;
            var shard = Murmur2.Partition(batchId, Shards);
            var partition = shard % Partitions;
            ref var sequence = ref CollectionsMarshal.GetValueRefOrAddDefault(sequences, (module.OutputTopic, shard), out _);
            sequence++;
            var origin = new Origin("5eedfeed0001", new ShardId(shard), partition, sequence).ToString();
            var isLegacy = module.UploadFormat == UploadFormat.Legacy;
            var json = new JsonObject
            {
                ["batch_id"] = batchId,
                ["module"] = module.Name,
                ["timestamp"] = nowMs / 1000.0,
                [isLegacy ? "results" : "stations"] =
                    new JsonArray([.. ready.Select(station => new JsonObject { ["load"] = new JsonArray(1, 2), ["station_id"] = station })]),
                [isLegacy ? "stations_count" : "station_count"] = ready.Length,
                ["expected_count"] = stations.Length,
                ["failed"] = new JsonArray(),
                ["missing"] = new JsonArray(),
                ["revision"] = 1,
            };
            // Orders wait for their second to close.
            var readMs = nowMs + 20 + (topic == ScheduleTopics.CarOrder ? 1_000 : 0);
            Uploads.Add(new UploadRecord(module.OutputTopic, partition, Uploads.Count, origin, Encoding.UTF8.GetBytes(json.ToJsonString()), readMs));
            foreach (var station in ready) Has(station, module.OutputTopic);
        }
    }
}
