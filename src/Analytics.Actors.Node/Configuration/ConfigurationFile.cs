using System.Text;
using Analytics.Actors.Charging;
using Analytics.Actors.Core.Configuration;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Node.Configuration.PipelineTables;
using Analytics.Actors.Node.Texts;

namespace Analytics.Actors.Node.Configuration;

/// <summary>Reads configuration files. I/O and encoding errors are reported as configuration problems instead of exceptions.</summary>
internal static class ConfigurationFile
{
    /// <summary>The size limit of a configuration file. A mistyped path may name an arbitrarily large file.</summary>
    private const long BytesMax = 16 * 1024 * 1024;

    private const string Missing = "The file does not exist. Check the path.";

    /// <summary>Reads the text of a configuration file in any format.</summary>
    /// <param name="encoding">The encoding that the user specified, or null for UTF-8.</param>
    /// <param name="hasOption">Whether the command has an option to specify the encoding.</param>
    public static string? ReadText(string file, ConfigurationProblems problems, string? encoding = null, bool hasOption = false)
    {
        try
        {
            var info = new FileInfo(file);
            if (Directory.Exists(file)) problems.AddForFile("The path is a directory. Specify a file in it.");
            else if (!info.Exists) problems.AddForFile(Missing);
            else if (info.Length > BytesMax)
                problems.AddForFile($"The file exceeds the limit of {BytesMax} bytes for a configuration file. Check the path.");
            else return UserFile.Read(file, encoding);
        }
        catch (NotReadableException wrong)
        {
            problems.Add(wrong.Location, "", wrong.Advice(hasOption));
        }
        catch (Exception exception)
            when (exception is IOException or UnauthorizedAccessException or ArgumentException or NotSupportedException)
        {
            problems.AddForFile($"The file cannot be read. Check the path and the permissions. Cause: {exception.Message}");
        }

        return null;
    }

    /// <summary>Reads the text of a node configuration or a pipeline.</summary>
    public static string? ReadJson(string file, ConfigurationProblems problems)
    {
        if (!Path.Exists(file))
        {
            problems.AddForFile($"{Missing} For a new project, run \"analytics config init\".");
            return null;
        }

        return ReadText(file, problems);
    }

    /// <summary>Returns a pipeline's text with the content of the files that it names, or null after it has reported a problem.</summary>
    public static string? EmbedFiles(string text, string file, List<ConfigurationProblem> problems, ConfigurationProblems? warnings = null) =>
        LookupFiles.Embed(text, file, problems, warnings) is { } withLookups ? FleetFiles.Embed(withLookups, file, problems, warnings) : null;

    public static PipelineReadResult ReadPipeline(string file)
    {
        var problems = new ConfigurationProblems(file);
        return ReadJson(file, problems) is { } text ? ReadPipeline(text, file) : new PipelineReadResult(null, problems.Errors);
    }

    /// <summary>Reads the text that a pipeline file has or is about to get, together with its lookup files and tables.</summary>
    public static PipelineReadResult ReadPipeline(string text, string file)
    {
        var problems = new List<ConfigurationProblem>();
        var notes = new ConfigurationProblems(file);
        if (EmbedFiles(text, file, problems, notes) is not { } complete) return new PipelineReadResult(null, problems);
        var result = ChargingPipeline.Read(Encoding.UTF8.GetBytes(complete), file);
        if (result.Configuration?.Warnings.Where(warning => warning.IsErrorInFile).ToList() is [_, ..] errors) return new PipelineReadResult(null, errors);
        return result.Configuration is { } pipeline && notes.Warnings.Count > 0
            ? new PipelineReadResult(pipeline with { Warnings = [.. pipeline.Warnings, .. notes.Warnings] }, [])
            : result;
    }
}
