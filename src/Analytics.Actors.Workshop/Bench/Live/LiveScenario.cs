using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Storage.PostgreSql;
using Analytics.Actors.Workshop.Bench.Peers;

namespace Analytics.Actors.Workshop.Bench.Live;

/// <summary>
/// Runs the main job under live traffic on three nodes and on three instances of Kafka Streams, while they restart, leave, join and crash. The baseline of
/// each figure of the nodes is the better of two configurations of Kafka Streams.
/// </summary>
internal sealed class LiveScenario : IBenchScenario
{
    public const string ScenarioName = "live";

    private const string Nodes = "nodes", Distant = "distant";

    // The long transaction timeout of the backlog jobs would block the takeover after a crash.
    private static readonly string[] Common = ["commit.interval.ms=100", "producer.transaction.timeout.ms=10000"];

    private static readonly Dictionary<string, TimeSpan> RoundTrips = new() { [Nodes] = TimeSpan.Zero, [Distant] = TimeSpan.FromMilliseconds(20) };

    // Brokers refuse a session timeout below 6 s by default. Kafka Streams lingers for 100 ms at each of the job's three producers.
    private static readonly Dictionary<string, string[]> StreamsSettings = new()
    {
        ["streams"] = Common,
        ["streams-tuned"] =
            [.. Common, "num.standby.replicas=1", "session.timeout.ms=6000", "heartbeat.interval.ms=500", "linger.ms=5", "num.stream.threads=1"],
    };

    public static IEnumerable<string> Names => RoundTrips.Keys.Concat(StreamsSettings.Keys);

    public string Name => ScenarioName;

    public string Description => "Latency, CPU time and pauses of three nodes in restarts and crashes, with Kafka Streams as the baseline.";

    public IEnumerable<string> CaseNames => Names;

    public static void Check(BenchOptions options)
    {
        if (MissingOption(options) is { } missing) throw new BadArgumentsException($"\"{ScenarioName}\" needs {missing}.");
        if (StreamsSettings.Keys.Any(options.Selects)) JavaJobs.CheckLibraries(options.KafkaLibraries!);
    }

    public async Task<IReadOnlyList<BenchFigure>> RunAsync(BenchOptions options, IBenchProgress progress, CancellationToken cancellation)
    {
        if (MissingOption(options) is { } missing)
        {
            progress.Report($"Skipped. This scenario needs {missing}.");
            return [];
        }

        using var java = new JavaJobs(options.KafkaLibraries ?? [], Environment.GetEnvironmentVariable("JAVA_HOME"));
        if (StreamsSettings.Keys.Any(options.Selects)) await java.CompileAsync(cancellation).ConfigureAwait(false);
        var runs = Names.Where(options.Selects).ToDictionary(name => name, _ => new List<List<LiveValue>>());
        for (var number = 0; number < (options.GivenRuns ?? 1); number++)
        {
            foreach (var (name, ofCase) in runs)
            {
                var live = new LiveCase(name, options, progress, cancellation);
                var measuring = RoundTrips.TryGetValue(name, out var roundTrip)
                    ? live.MeasureNodesAsync(roundTrip) : live.MeasureStreamsAsync(java, StreamsSettings[name]);
                ofCase.Add(await measuring.ConfigureAwait(false));
            }
        }

        return Figures(runs);
    }

    /// <param name="runs">The runs of each case. All runs have their values in the same order.</param>
    internal static List<BenchFigure> Figures(Dictionary<string, List<List<LiveValue>>> runs)
    {
        List<BenchFigure> figures = [];
        foreach (var (name, ofCase) in runs)
        {
            foreach (var (index, (label, _, unit)) in ofCase[0].Index())
            {
                var variant = $"{name}: {label}";
                var best = StreamsSettings.Keys.Where(runs.ContainsKey).Select(peer => ValuesOf(peer, index)).MinBy(Medians.Of);
                figures.Add(name == Nodes && best is not null
                    ? Medians.Figure(ScenarioName, variant, ValuesOf(name, index), unit, best)
                    : Medians.Figure(ScenarioName, variant, ValuesOf(name, index), unit));
            }
        }

        return figures;

        List<double> ValuesOf(string name, int index) => runs[name].ConvertAll(values => values[index].Value);
    }

    private static string? MissingOption(BenchOptions options)
    {
        if (options.BootstrapServers is null) return "Apache Kafka. Pass --bootstrap HOST:PORT";
        if (options.PostgreSqlUrl is null && RoundTrips.Keys.Any(options.Selects)) return "PostgreSQL for its nodes. Pass --postgres URL";
        if (options.Selects(Distant) && PostgreSqlAddress.Parse(options.PostgreSqlUrl!).Hosts.Count != 1)
            return $"one TCP host in --postgres for the case \"{Distant}\"";
        if (options.KafkaLibraries is null && StreamsSettings.Keys.Any(options.Selects))
            return $"a JDK and the jars of Kafka Streams. Pass --kafka-libs FOLDER, or --cases {Nodes},{Distant}";
        return null;
    }
}
