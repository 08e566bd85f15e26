using Analytics.Actors.Tool.Cli;
using Analytics.Actors.Workshop.Bench;
using Analytics.Actors.Workshop.Replay;

namespace Analytics.Actors.Workshop;

/// <summary>Provides the commands of the workshop tool: benchmarks, replays and evaluations on published data.</summary>
internal static class Workbench
{
    public static WorkshopCommands Commands => new(
        [new BenchCommand(BenchScenarios.All).Command(), BenchNodeCommand.Command(), ReplayCommand.Command(), DataSetCommand.Command()],
        DemoReplay.Read);
}
