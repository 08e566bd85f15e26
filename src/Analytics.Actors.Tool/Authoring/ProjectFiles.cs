using Analytics.Actors.Node.Configuration;

namespace Analytics.Actors.Tool.Authoring;

/// <summary>Creates the node configuration of a project folder, and describes the time zone of its new pipeline.</summary>
internal static class ProjectFiles
{
    private static readonly string[] NodeFiles =
        [InputFiles.NodeConfigPath, "cluster-config/node.schema.json", "cluster-config/pipeline.schema.json"];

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
}
