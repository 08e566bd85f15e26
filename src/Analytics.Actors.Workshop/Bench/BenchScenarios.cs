using Analytics.Actors.Core.Modules;
using Analytics.Actors.Workshop.Bench.Allocations;
using Analytics.Actors.Workshop.Bench.Control;
using Analytics.Actors.Workshop.Bench.Counts;
using Analytics.Actors.Workshop.Bench.Deployments;
using Analytics.Actors.Workshop.Bench.Fleet;
using Analytics.Actors.Workshop.Bench.History;
using Analytics.Actors.Workshop.Bench.InProcess;
using Analytics.Actors.Workshop.Bench.Live;
using Analytics.Actors.Workshop.Bench.Outages;
using Analytics.Actors.Workshop.Bench.Peers;
using Analytics.Actors.Workshop.Bench.Questions;
using Analytics.Actors.Workshop.Bench.ScaleOut;
using Analytics.Actors.Workshop.Bench.Vectorized;
using Analytics.Actors.Workshop.Bench.Wal;

namespace Analytics.Actors.Workshop.Bench;

/// <summary>Lists the scenarios of <c>analytics bench</c> in execution order, and the modules that the nodes under test need.</summary>
internal static class BenchScenarios
{
    public static IReadOnlyList<IBenchScenario> All =>
    [
        new MixScenario(), new PushesScenario(), new OcppScenario(), new Uc2Scenario(), new ShuffleScenario(), new CheckpointsScenario(),
        new LatencyScenario(), new AnalyzeScenario(), new PythonScenario(), new VectorizedScenario(), new HistoryScenario(), new RestartScenario(),
        new WalScenario(), new IdleScenario(), new ScaleOutScenario(), new ResultAllocationsScenario(), new FleetScenario(),
        new OutageScenario(), new FailedCallsScenario(), new RehearsalScenario(), new QuestionsScenario(), new KafkaStreamsScenario(),
        new LiveScenario(), new ControlScenario(), .. InProcessScenario.All, new CountsScenario(),
    ];

    public static IReadOnlyList<IModule> Modules => [new Uc2Statistics(), new ShuffleConsumer(), new Echo(), new GridReader(), .. MeteredModule.BuiltIns()];
}
