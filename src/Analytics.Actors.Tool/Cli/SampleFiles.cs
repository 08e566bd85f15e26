using System.CommandLine;

namespace Analytics.Actors.Tool.Cli;

/// <summary>The sample files that ship with the program, and the <c>samples</c> command, which copies them.</summary>
internal static class SampleFiles
{
    private const string LogName = "chargers.log";

    private static readonly (string Name, string Content)[] Files =
    [
        (LogName, "an OCPP log of four chargers"), ("sessions.csv", "a table of sessions"), ("ev_chart.py", "a script that converts a report for EV-ChART"),
    ];

    /// <summary>The path of the OCPP log.</summary>
    public static string Log => PathOf(LogName);

    public static Command Command()
    {
        var command = new Command("samples", "Copy synthetic input files and the EV-ChART converter to the current folder. Existing files are kept.");
        command.SetAction(parse =>
        {
            var output = parse.InvocationConfiguration.Output;
            foreach (var (name, content) in Files)
            {
                var exists = Path.Exists(name);
                if (!exists) File.WriteAllBytes(name, File.ReadAllBytes(PathOf(name)));
                output.WriteLine(exists ? $"Kept {name}, which already exists." : $"Created {name} ({content}).");
            }

            output.WriteLine(HelpText.AsTyped($"Next step:\n  analytics report --records {LogName}"));
        });
        return command;
    }

    private static string PathOf(string name) => Path.Combine(AppContext.BaseDirectory, "samples", name);
}
