using System.CommandLine;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Tool.Cli.Offline;
using Analytics.Actors.Tool.Demo.Fleet;

namespace Analytics.Actors.Tool.Cli;

/// <summary>
/// The benchmark and evaluation commands, which a second program, Analytics.Actors.Workshop, implements. The main program has placeholders
/// that explain how to install it.
/// </summary>
/// <param name="Measurements">Reads a directory of published measurements for a demo of the given duration, in the pipeline's time
/// zone.</param>
internal sealed record WorkshopCommands(
    IReadOnlyList<Command> Commands, Func<string, TimeSpan, LocalClock, IEnumerable<DueRecord>> Measurements)
{
    public static WorkshopCommands Absent => new(
        [
            Stub("bench", "Run benchmarks on this machine."),
            new EvaluateCommand((_, _, _) => throw Missing("evaluate")).Command(),
            Stub("replay", "Send real data to Kafka at a chosen speed."),
        ],
        (_, _, _) => throw Missing("demo --data"));

    private static Command Stub(string name, string description)
    {
        var command = new Command(name, $"{description} Requires the workshop tool.") { TreatUnmatchedTokensAsErrors = false };
        command.SetAction(int (_) => throw Missing(name));
        return command;
    }

    private static BadArgumentsException Missing(string words) =>
        new($"analytics {words} needs the workshop tool. Install it with: {WorkshopTool.InstallCommand}");
}
