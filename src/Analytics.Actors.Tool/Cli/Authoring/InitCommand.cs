using System.CommandLine;
using System.CommandLine.Parsing;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Tool.Authoring;
using Analytics.Actors.Tool.Demo.Ocpp;

namespace Analytics.Actors.Tool.Cli.Authoring;

/// <summary>The <c>config init</c> command, and the note that recommends it in a folder without a pipeline.</summary>
internal static class InitCommand
{
    public static Command Command()
    {
        var ocpp = new Option<bool>("--ocpp") { Description = "Create the pipeline for OCPP chargers instead of the sample pipeline." };
        var zone = new Option<string?>("--time-zone")
        {
            Description = "Time zone of your stations, such as Europe/Berlin or +01:00. [default: the zone of this machine]",
            HelpName = "ZONE",
        };
        var command = new Command(
            "init", "Create a pipeline and a node configuration in the current folder. Existing files are kept.") { ocpp, zone };
        command.SetAction(parse =>
        {
            var output = parse.InvocationConfiguration.Output;
            var existing = InputFiles.LocalPipeline;
            if (existing is not null && parse.GetValue(ocpp))
                throw new BadArgumentsException(
                    $"{existing} already exists. To get the OCPP pipeline, run the command in an empty folder.");
            var given = TableOptions.ReadZone(parse);
            if (existing is not null && given is not null)
                throw new BadArgumentsException($"{existing} already exists, so --time-zone has no effect. Set \"timeZone\" in that file.");
            Directory.CreateDirectory(Path.GetDirectoryName(InputFiles.PipelinePath)!);
            var shipped = parse.GetValue(ocpp) ? OcppDemo.PipelineFile : InputFiles.ShippedPipeline;
            if (existing is null)
                File.WriteAllText(InputFiles.PipelinePath, ZoneKey.Set(File.ReadAllText(shipped), given ?? ZoneKey.Local));
            output.WriteLine($"{(existing is null ? "Created" : "Kept")} {existing ?? InputFiles.PipelinePath} (topics and modules).");
            output.WriteLine(
                $"{(File.Exists(InputFiles.NodeConfigPath) ? "Kept" : "Created")} {InputFiles.NodeConfigPath} (a local node).");
            ProjectFiles.AddNodeFiles();
            if (existing is null)
            {
                output.WriteLine(
                    given is null ? ProjectFiles.DescribeLocalZone() : $"Set \"timeZone\" to \"{given.Text}\", as --time-zone specifies.");
            }

            output.WriteLine(HelpText.AsTyped("Next step:\n  analytics modules new NAME"));
        });
        return command;
    }

    /// <summary>
    /// Returns a note if the command is about to run the shipped pipeline because the user has none. Otherwise it returns null.
    /// </summary>
    public static string? NoteFor(ParseResult parse)
    {
        var given = parse.CommandResult.Children.OfType<OptionResult>().Where(option => !option.Implicit)
            .Select(option => option.Option.Name).ToList();
        var usesLocalPipeline = string.Join(' ', HelpText.Names(parse.CommandResult.Command)) switch
        {
            "node" or "broker" or "trace" or "config check" => true,
            "modules try" => !given.Contains("--at") || given.Contains("--records"),
            "export" or "evaluate" => given.Contains("--records"),
            _ => false,
        };
        if (!usesLocalPipeline || InputFiles.LocalPipeline is not null || given.Contains("--pipeline") || given.Contains("--config"))
            return null;
        var settings = given.Contains("--set") ? parse.GetValue<string[]>("--set")! : [];
        return NodeConfiguration.Read(
            null, NodeConfiguration.ProcessEnvironment(), settings).Options?.Pipeline != InputFiles.ShippedPipeline ? null
            : "This folder has no pipeline, so the sample pipeline is used. To copy it here, run \"analytics config init\". "
                + "To generate a pipeline for your own records, run \"analytics config suggest FILE --write pipeline.json\".";
    }
}
