using Analytics.Actors.Node.Configuration;
using static System.FormattableString;

namespace Analytics.Actors.Workshop.Bench.Peers;

/// <summary>
/// Compares the node with Kafka Streams on the same records, and with the same delivery guarantee for the results. Kafka Streams is the baseline of
/// every figure.
/// </summary>
internal sealed class KafkaStreamsScenario : IBenchScenario
{
    public const string ScenarioName = "kafka-streams";

    public string Name => ScenarioName;

    public string Description => "The main job, UC2 and the hourly energy of OCPP chargers, with Kafka Streams as the baseline.";

    public IEnumerable<string> CaseNames => PeerCase.Names;

    public static void Check(BenchOptions options)
    {
        if (options.BootstrapServers is null)
            throw new BadArgumentsException(
                $"\"{ScenarioName}\" does not run on the embedded broker. Start Apache Kafka, and pass --bootstrap HOST:PORT.");
        JavaJobs.CheckLibraries(options.KafkaLibraries ?? []);
    }

    public async Task<IReadOnlyList<BenchFigure>> RunAsync(BenchOptions options, IBenchProgress progress, CancellationToken cancellation)
    {
        if (options.BootstrapServers is null || options.KafkaLibraries is null)
        {
            progress.Report("Skipped. This scenario needs a JDK, --bootstrap HOST:PORT and --kafka-libs FOLDER.");
            return [];
        }

        using var java = new JavaJobs(options.KafkaLibraries, Environment.GetEnvironmentVariable("JAVA_HOME"));
        await java.CompileAsync(cancellation).ConfigureAwait(false);
        List<BenchFigure> figures = [];
        foreach (var name in CaseNames.Where(options.Selects))
        {
            // The figures so far must not be lost if this case fails.
            if (figures.Count > 0) progress.Report($"results so far:\n{BenchCommand.Table(figures)}");
            figures.AddRange(await CompareAsync(name, java, options, progress, cancellation).ConfigureAwait(false));
        }

        return figures;
    }

    private async Task<IReadOnlyList<BenchFigure>> CompareAsync(
        string name, JavaJobs java, BenchOptions options, IBenchProgress progress, CancellationToken cancellation)
    {
        var job = PeerCase.Create(name, options, DateTimeOffset.UtcNow.ToUnixTimeMilliseconds());
        var title = $"{name}, {(options.IsExactlyOnce ? "exactly-once" : "at-least-once")}";
        LocalBrokers? brokers = null;
        progress.Report(Invariant($"{title}: {job.Records:N0} records for {job.Workload.Stations:N0} stations"));
        List<JobUsage> ours = [];
        List<JobUsage> theirs = [];
        for (var number = 1; number <= options.Runs; number++)
        {
            ours.Add(await MeasureAsync(number, "node", run => run.NodeAsync(options, cancellation)).ConfigureAwait(false));
            theirs.Add(await MeasureAsync(number, "Kafka Streams", run => run.KafkaStreamsAsync(java, progress, cancellation)).ConfigureAwait(false));
        }

        List<BenchFigure> figures =
        [
            Figure("CPU time", "s", usage => usage.ProcessorSeconds),
            Figure("CPU time per record", "us/record", usage => usage.ProcessorSeconds * 1e6 / job.Records),
            Figure("throughput", "records/s", usage => job.Records / usage.Seconds),
            Figure("peak memory", "MB", usage => usage.PeakBytes / 1e6),
            Figure("results", "results", usage => usage.Results),
        ];
        if (job.Live is not null) figures.Add(Figure("latency of a live record", "ms", usage => usage.LatencyMs));
        if (brokers is null)
        {
            progress.Report("The CPU time of the brokers was not measured. This requires local brokers of the same user, and the command \"ss\".");
            return figures;
        }

        figures.Add(Figure("CPU time of the brokers", "s", usage => usage.BrokerSeconds));
        figures.Add(Figure("CPU time including the brokers", "s", usage => usage.ProcessorSeconds + usage.BrokerSeconds));
        return figures;

        // Each process gets new topics, because a run may append live records.
        async Task<JobUsage> MeasureAsync(int number, string program, Func<PeerRun, Task<JobUsage>> measure)
        {
            await using var broker = await BenchBroker.StartAsync(options, progress, cancellation, job.Partitions).ConfigureAwait(false);
            var log = await broker.WriteAsync(job.Workload, job.Records, cancellation).ConfigureAwait(false);
            brokers ??= await LocalBrokers.FindAsync(broker.Kafka, cancellation).ConfigureAwait(false);
            var usage = await measure(new PeerRun(job, broker, log.Partitions, brokers)).ConfigureAwait(false);
            progress.Report(Invariant(
                $"{title}, {Runs.Label(number, options)}: {program} used {usage.ProcessorSeconds:0.0} s of CPU time for {usage.Summary}"));
            return usage;
        }

        BenchFigure Figure(string label, string unit, Converter<JobUsage, double> read) =>
            Medians.Figure(Name, $"{title}: {label}", ours.ConvertAll(read), unit, theirs.ConvertAll(read));
    }
}
