using Analytics.Actors.Core.Modules;
using Analytics.Actors.Workshop.Bench.Control;
using Analytics.Actors.Workshop.Bench.Counts;
using Analytics.Actors.Workshop.Bench.Deployments;
using Analytics.Actors.Workshop.Bench.Fleet;
using Analytics.Actors.Workshop.Bench.Live;
using Analytics.Actors.Workshop.Bench.Peers;
using Analytics.Actors.Workshop.Bench.Questions;
using Analytics.Actors.Workshop.Bench.ScaleOut;
using Analytics.Actors.Workshop.Bench.Vectorized;

namespace Analytics.Actors.Workshop.Bench;

/// <summary>Lists the scenarios of <c>analytics bench</c> in execution order, and the modules that the nodes under test need.</summary>
internal static class BenchScenarios
{
    public static IReadOnlyList<IBenchScenario> All =>
    [
        new MixScenario(), new LatencyScenario(), new VectorizedScenario(), new ScaleOutScenario(), new FleetScenario(), new RehearsalScenario(),
        new QuestionsScenario(), new KafkaStreamsScenario(), new LiveScenario(), new ControlScenario(), new CountsScenario(),
    ];

    public static IReadOnlyList<IModule> Modules => [new Uc2Statistics(), new Echo()];
}
