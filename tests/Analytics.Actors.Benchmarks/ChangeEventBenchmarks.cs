using System.Text;
using Analytics.Actors.Benchmarks.Feeds;
using Analytics.Actors.Workshop.Bench.InProcess;
using Analytics.Actors.Workshop.Bench.Workloads;
using BenchmarkDotNet.Attributes;

namespace Analytics.Actors.Benchmarks;

/// <summary>Measures the time per change event with its schema, against a plain record of the same size. Both call a module.</summary>
public class ChangeEventBenchmarks
{
    private const int Records = 10_000, Round = 20_000;

    private Func<int> read = null!;

    [GlobalSetup(Target = nameof(Plain))]
    public void SetUpPlain() => SetUp(new TableWorkload(isPlain: true, hasOwnKey: false));

    [GlobalSetup(Target = nameof(KeyWithStation))]
    public void SetUpKeyWithStation() => SetUp(new TableWorkload(isPlain: false, hasOwnKey: false));

    [GlobalSetup(Target = nameof(SurrogateKey))]
    public void SetUpSurrogateKey() => SetUp(new TableWorkload(isPlain: false, hasOwnKey: true));

    [Benchmark(Baseline = true, OperationsPerInvoke = Records)]
    public int Plain() => read();

    [Benchmark(OperationsPerInvoke = Records)]
    public int KeyWithStation() => read();

    [Benchmark(OperationsPerInvoke = Records)]
    public int SurrogateKey() => read();

    private void SetUp(TableWorkload workload)
    {
        var ring = new RecordRing(workload, 0, Round, shards: 1);
        var clock = new SteppedClock(ring.FirstMs, recordsPerMs: 1);
        var calls = 0L;
        var core = new CoreDriver(workload.Configuration(keyed: false), clock.NowMs, new CoreDriverOptions { Called = _ => calls++ });
        read = () => ring.Read(core, Records, clock);
        if (read() != calls) throw new InvalidOperationException($"{Records} records caused {calls} calls");
    }

    /// <summary>Updates of a table with one row per station, as Debezium writes them for PostgreSQL with its default settings.</summary>
    /// <param name="isPlain">True for flat records instead, which further numeric fields bring to the same size.</param>
    /// <param name="hasOwnKey">True if the primary key is a number, so that the node must remember the station of each key.</param>
    private sealed class TableWorkload(bool isPlain, bool hasOwnKey) : Workload(1_000, new WorkloadOptions())
    {
        private const string Columns = """
            [{"type":"int64","optional":false,"field":"id"},{"type":"string","optional":false,"field":"station_id"},
            {"type":"bytes","optional":true,"name":"org.apache.kafka.connect.data.Decimal","version":1,"parameters":{"scale":"4"},"field":"price"},
            {"type":"double","optional":true,"field":"limit_kw"},{"type":"string","optional":true,"field":"status"},
            {"type":"int64","optional":true,"name":"io.debezium.time.MicroTimestamp","version":1,"field":"updated_at"}]
            """;

        private static readonly string Schema = $$"""
            {"type":"struct","fields":[{"type":"struct","fields":{{Columns}},"optional":true,"name":"db.public.t.Value","field":"before"},
            {"type":"struct","fields":{{Columns}},"optional":true,"name":"db.public.t.Value","field":"after"},
            {"type":"struct","fields":[{{Fields("string", "version connector name snapshot db sequence schema table")}},
            {{Fields("int64", "ts_ms txId lsn xmin")}}],"optional":false,"name":"io.debezium.connector.postgresql.Source","field":"source"},
            {{Fields("string", "op")}},{{Fields("int64", "ts_ms ts_us ts_ns")}}],"optional":false,"name":"db.public.t.Envelope","version":2}
            """.ReplaceLineEndings("");

        public override string Name => "table";

        public override IReadOnlyList<string> Topics => ["T"];

        public override string Pipeline(bool keyed) => $$"""
            {
              "timeZone": "UTC",
              "topics": { "T": { {{(isPlain ? "" : "\"unwrap\": [\"connect\", \"debezium\"],")}} "fields": ["price", "limit_kw", "status"] } },
              "modules": { "m": { "topics": ["T"] } }
            }
            """;

        public override WorkloadRecord At(long number)
        {
            var (id, timeMs) = (number % Stations, Options.StartMs + number);
            var station = StationId((int)id);
            var row = $$""" "id":{{id}},"station_id":"{{station}}","limit_kw":{{number % 400}}.5,"status":"OPEN","updated_at":{{timeMs}}000""".Trim();
            var change = $$$"""
                {"schema":{{{Schema}}},"payload":{"before":null,"after":{{{{row}}},"price":"D0g="},"source":{"version":"3.2.0.Final",
                "connector":"postgresql","name":"db","ts_ms":{{{timeMs}}},"snapshot":"false","db":"charging","sequence":null,"schema":"public",
                "table":"t","txId":{{{number}}},"lsn":{{{number * 200}}},"xmin":null},"op":"u","ts_ms":{{{timeMs}}},"ts_us":null,"ts_ns":null}}
                """.ReplaceLineEndings("");
            var (column, type, value) = hasOwnKey ? ("id", "int64", $"{id}") : ("station_id", "string", $"\"{station}\"");
            var key = $$$"""{"schema":{"type":"struct","fields":[{{{Fields(type, column)}}}],"name":"db.public.t.Key"},"payload":{"{{{column}}}":{{{value}}}}}""";
            return isPlain ? Record("T", station, timeMs, Flat(row, change.Length)) : Record("T", key, timeMs, Encoding.UTF8.GetBytes(change));
        }

        private static string Fields(string type, string names) =>
            string.Join(',', names.Split(' ').Select(name => $$"""{"type":"{{type}}","optional":true,"field":"{{name}}"}"""));

        private static byte[] Flat(string row, int length)
        {
            var text = new StringBuilder($$"""{{{row}},"price":0.3912""");
            for (var index = 0; text.Length < length; index++) text.Append(",\"measurement_").Append(index).Append("\":123.45");
            return Encoding.UTF8.GetBytes(text.Append('}').ToString());
        }
    }
}
