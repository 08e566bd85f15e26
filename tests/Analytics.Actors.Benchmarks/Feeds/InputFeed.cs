using Analytics.Actors.Core;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Records.Binary;
using Analytics.Actors.Tool.Demo.Fleet;
using Analytics.Actors.Workshop.Bench;
using Analytics.Actors.Workshop.Bench.InProcess;
using Analytics.Actors.Workshop.Bench.Workloads;

namespace Analytics.Actors.Benchmarks.Feeds;

/// <summary>
/// Requests load_prediction inputs for a set of stations. A parameter record triggers the module, and the core captures the input. The
/// input is complete when all its series can be read as numbers. The measured cost includes the record, its window and the trigger, but not
/// storing the push.
/// </summary>
internal sealed class InputFeed
{
    private static readonly string[] Series =
        ["outputPowerPerGunAvg", "outputPowerPerGunMax", "outputPowerPerStationAvg", "outputPowerPerStationMax"];

    private readonly LogRecord[] read = new LogRecord[1];

    private readonly Dictionary<TopicPartition, long> offsets = [];
    private readonly GridWorkload workload;
    private readonly CoreDriver core;
    private List<WorkloadRecord> parameters = [];
    private long hour = -1, nowMs;
    private int inputs;
    private double power;

    public InputFeed(int stations)
    {
        workload = new GridWorkload(stations);
        nowMs = workload.At(0).TimestampMs;
        core = new CoreDriver(ByParameters(workload), nowMs, new CoreDriverOptions { Called = Take });
        var calendar = workload.Calendar(0);
        var topic = new TopicPartition(calendar.Topic, 0);
        core.Read(topic, [new LogRecord(topic, 0, calendar.TimestampMs, calendar.Value)], nowMs);
        core.Settle(nowMs);
    }

    /// <summary>Processes the next hour's push of every station.</summary>
    public void Push()
    {
        hour++;
        nowMs = workload.Push(0, hour + 1).TimestampMs;
        for (var station = 0; station < workload.Stations; station++) Read(workload.Push(station, hour));
        core.Settle(nowMs);
        parameters = [.. Enumerable.Range(0, workload.Stations).Select(station => workload.Parameters(station, hour))];
    }

    /// <summary>
    /// Creates the pushes of the next hours for <see cref="Push(List{WorkloadRecord})"/>. Each push holds its latest rows.
    /// </summary>
    public List<WorkloadRecord> CreatePushes(int hours, int rows)
    {
        var pushes = new List<WorkloadRecord>(hours * workload.Stations);
        for (var last = hour + hours; hour < last;)
        {
            hour++;
            for (var station = 0; station < workload.Stations; station++) pushes.Add(workload.Push(station, hour, rows));
        }

        nowMs = workload.Push(0, hour + 1, 1).TimestampMs;
        return pushes;
    }

    /// <summary>Processes each push and requests an input after it. Returns the number of inputs.</summary>
    public int Push(List<WorkloadRecord> pushes)
    {
        inputs = 0;
        for (var push = 0; push < pushes.Count; push++)
        {
            Read(pushes[push]);
            Read(parameters[push % parameters.Count]);
            if ((push + 1) % parameters.Count == 0) core.Settle(nowMs);
        }

        if (inputs != pushes.Count) throw new BenchFailedException($"Expected {pushes.Count} module inputs, but received {inputs}.");
        return inputs;
    }

    /// <summary>Requests this many inputs for every station and returns the total number.</summary>
    public int Request(int times)
    {
        inputs = 0;
        power = 0;
        for (var time = 0; time < times; time++)
        {
            foreach (var record in parameters) Read(record);
            core.Settle(nowMs);
        }

        if (inputs != parameters.Count * times || power <= 0)
            throw new BenchFailedException($"Expected {parameters.Count * times} module inputs with power values, but received {inputs}.");
        return inputs;
    }

    private void Read(in WorkloadRecord record)
    {
        var partition = new TopicPartition(record.Topic, Murmur2.Partition(record.Key, core.Settings.ShardCount));
        var offset = offsets[partition] = offsets.GetValueOrDefault(partition, -1) + 1;
        read[0] = new LogRecord(partition, offset, record.TimestampMs, record.Value, record.Key);
        core.Read(partition, read, nowMs);
    }

    private void Take(ModuleCall call)
    {
        inputs++;
        foreach (var name in Series)
        {
            if (!call.Input.TryGetSeries(name, out var series)) throw new BenchFailedException($"A module input has no series \"{name}\".");
            power += series[series.Rows - 1, series.Columns - 1];
        }
    }

    // Pushes trigger no call, so that the input can be measured separately from the push. Batching is disabled, so that no batch is
    // collected.
    private static PipelineConfiguration ByParameters(GridWorkload workload)
    {
        var all = workload.Configuration(keyed: true);
        return all with
        {
            Topics = all.Topics.ToDictionary(
                topic => topic.Key,
                topic => topic.Key == ScheduleTopics.RealtimeData ? topic.Value with { Triggers = false } : topic.Value),
            Modules = all.Modules.ToDictionary(
                module => module.Key, module => module.Value with { Batch = module.Value.Batch with { Kind = BatchKind.None } }),
        };
    }
}
