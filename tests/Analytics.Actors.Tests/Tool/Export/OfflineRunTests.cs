using System.Text;
using Analytics.Actors.Charging;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Modules.Code;
using Analytics.Actors.Node.Offline;
using Analytics.Actors.Node.Tracing;
using Analytics.Actors.Tool.Export;
using Analytics.Actors.Tool.Offline;

namespace Analytics.Actors.Tests.Tool.Export;

/// <summary>Checks that an offline run ends although a module hangs, and that it holds no examples of a station whose grid has stopped.</summary>
public sealed class OfflineRunTests
{
    private const long StartMs = 1_700_006_400_000;

    [Fact]
    public void A_module_that_keeps_timing_out_ends_the_run()
    {
        using var module = new BlockingModule(() => { });

        Should.Throw<TimeoutException>(() => Run(module, "20ms", CancellationToken.None)).Message
            .ShouldStartWith("3 consecutive calls of module stuck timed out after 20 ms, the last for station s2.");
    }

    [Fact]
    public void An_interrupt_ends_the_wait_for_a_call()
    {
        using var stop = new CancellationTokenSource();
        using var module = new BlockingModule(stop.Cancel);

        Should.Throw<OperationCanceledException>(() => Run(module, "10min", stop.Token));
    }

    [Fact]
    public void Examples_do_not_accumulate_while_a_timer_triggers_a_silent_station()
    {
        var pipeline = Read("""
            { "timeZone": "+00:00",
              "topics": { "load": { "time": "t", "window": 4, "period": "1h", "shape": { "kind": "grid", "times": "t", "rowSeries": ["kw"] } } },
              "modules": { "m": { "topics": ["load"], "trigger": { "interval": "1h" }, "forecast": { "values": "v", "of": "kw", "horizon": 2 } } } }
            """);
        List<Example> written = [];
        var collector = new ExampleCollector(pipeline, "m", new Dictionary<string, IModule>(), written.Add, CancellationToken.None);
        RecordedLine[] lines = [Line(0, """{"stationId":"s1","t":"2023-11-15 00:00:00","kw":1}"""), new(2, null, null) { AdvanceMs = 100 * 3_600_000 }];

        OfflineRun.Run(new PastRecords(pipeline, new CodeOptions(), lines), collector, TextWriter.Null, CancellationToken.None);

        written.Count.ShouldBeGreaterThan(95);
    }

    private static void Run(IModule module, string timeout, CancellationToken cancellation)
    {
        var pipeline = Read($$"""{ "topics": { "load": {} }, "modules": { "stuck": { "topics": ["load"], "callTimeout": "{{timeout}}" } } }""");
        var lines = Enumerable.Range(0, 100).Select(offset => Line(offset, $$"""{"stationId":"s{{offset}}"}"""));
        var observer = new CallingObserver(new Dictionary<string, IModule> { [module.Name] = module }, cancellation);
        OfflineRun.Run(new PastRecords(pipeline, new CodeOptions(), lines), observer, TextWriter.Null, cancellation);
    }

    private static RecordedLine Line(int offset, string value) =>
        new(offset + 1, "load", Encoding.UTF8.GetBytes(value)) { Partition = 0, Offset = offset, TimestampMs = StartMs };

    private static PipelineConfiguration Read(string json)
    {
        var reading = ChargingPipeline.Read(Encoding.UTF8.GetBytes(json), "pipeline.json");
        return reading.Configuration ?? throw new InvalidOperationException(string.Join('\n', reading.Problems));
    }

    private sealed class CallingObserver(IReadOnlyDictionary<string, IModule> modules, CancellationToken cancellation) : IOfflineObserver
    {
        public CallOutcome? OnCall(OfflineRunner runner, ModuleCall call) => OfflineModules.Run(modules, call, cancellation);
    }

    private sealed class BlockingModule(Action called) : SynchronousModule, IDisposable
    {
        private readonly TaskCompletionSource released = new();

        public override string Name => "stuck";

        public override ModuleResult Call(ModuleInput input, CancellationToken cancellation)
        {
            called();
            released.Task.Wait(CancellationToken.None);
            return ModuleResult.Nothing;
        }

        public void Dispose() => released.SetResult();
    }
}
