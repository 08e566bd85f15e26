using System.CommandLine;
using System.CommandLine.Parsing;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Tool.Demo.Ocpp;

namespace Analytics.Actors.Tool.Cli.Authoring;

/// <summary>Creates the pipeline and the node configuration of a project folder, and tells users of a folder without them how to do so.</summary>
internal static class ProjectFiles
{
    private static readonly string[] NodeFiles = [InputFiles.NodeConfigPath, "cluster-config/node.schema.json", "cluster-config/pipeline.schema.json"];

    public static Command InitCommand()
    {
        var ocpp = new Option<bool>("--ocpp") { Description = "Create the pipeline for OCPP chargers instead of the sample pipeline." };
        var zone = new Option<string?>("--time-zone")
        {
            Description = "Time zone of your stations, such as Europe/Berlin or +01:00. [default: the zone of this machine]",
            HelpName = "ZONE",
        };
        var command = new Command("init", "Create a pipeline and a node configuration in the current folder. Existing files are kept.") { ocpp, zone };
        command.SetAction(parse =>
        {
            var output = parse.InvocationConfiguration.Output;
            var existing = InputFiles.LocalPipeline;
            if (existing is not null && parse.GetValue(ocpp))
                throw new BadArgumentsException($"{existing} already exists. To get the OCPP pipeline, run the command in an empty folder.");
            var given = TableOptions.ReadZone(parse);
            if (existing is not null && given is not null)
                throw new BadArgumentsException($"{existing} already exists, so --time-zone has no effect. Set \"timeZone\" in that file.");
            Directory.CreateDirectory(Path.GetDirectoryName(InputFiles.PipelinePath)!);
            var shipped = parse.GetValue(ocpp) ? OcppDemo.PipelineFile : InputFiles.ShippedPipeline;
            if (existing is null) File.WriteAllText(InputFiles.PipelinePath, ZoneKey.Set(File.ReadAllText(shipped), given ?? ZoneKey.Local));
            output.WriteLine($"{(existing is null ? "Created" : "Kept")} {existing ?? InputFiles.PipelinePath} (topics and modules).");
            output.WriteLine($"{(File.Exists(InputFiles.NodeConfigPath) ? "Kept" : "Created")} {InputFiles.NodeConfigPath} (a local node).");
            AddNodeFiles();
            if (existing is null) output.WriteLine(given is null ? DescribeLocalZone() : $"Set \"timeZone\" to \"{given.Text}\", as --time-zone specifies.");
            output.WriteLine(HelpText.AsTyped("Next step:\n  analytics modules new NAME"));
        });
        return command;
    }

    /// <summary>Returns the message for a new pipeline that has got the time zone of this machine.</summary>
    public static string DescribeLocalZone() =>
        $"Set \"timeZone\" to \"{ZoneKey.Local.Text}\", the zone of this machine. Change it if your stations are in another zone.";

    /// <summary>Creates the node configuration for the folder's pipeline, and the schemas for editors. Existing files are kept.</summary>
    public static void AddNodeFiles()
    {
        foreach (var file in NodeFiles.Where(file => !File.Exists(file)))
        {
            var text = File.ReadAllText(Path.Combine(AppContext.BaseDirectory, file));
            // The paths of a node configuration are relative to its own folder.
            if (file == InputFiles.NodeConfigPath && InputFiles.LocalPipeline != InputFiles.PipelinePath)
            {
                text = text.Replace("\"pipeline.json\"", "\"../pipeline.json\"", StringComparison.Ordinal)
                    .Replace("[\"modules\"]", "[\"../modules\"]", StringComparison.Ordinal);
            }

            File.WriteAllText(file, text);
        }
    }

    /// <summary>Returns a note if the command is about to run the shipped pipeline because the user has none. Otherwise it returns null.</summary>
    public static string? NoteFor(ParseResult parse)
    {
        var given = parse.CommandResult.Children.OfType<OptionResult>().Where(option => !option.Implicit).Select(option => option.Option.Name).ToList();
        var usesLocalPipeline = string.Join(' ', HelpText.Names(parse.CommandResult.Command)) switch
        {
            "node" or "broker" or "trace" or "config check" => true,
            "modules try" => !given.Contains("--at") || given.Contains("--records"),
            "export" or "evaluate" => given.Contains("--records"),
            _ => false,
        };
        if (!usesLocalPipeline || InputFiles.LocalPipeline is not null || given.Contains("--pipeline") || given.Contains("--config")) return null;
        var settings = given.Contains("--set") ? parse.GetValue<string[]>("--set")! : [];
        return NodeConfiguration.Read(null, NodeConfiguration.ProcessEnvironment(), settings).Options?.Pipeline != InputFiles.ShippedPipeline ? null
            : "This folder has no pipeline, so the sample pipeline is used. To copy it here, run \"analytics config init\". "
                + "To generate a pipeline for your own records, run \"analytics config suggest FILE --write pipeline.json\".";
    }
}
