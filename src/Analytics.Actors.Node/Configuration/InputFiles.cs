using Analytics.Actors.Core.Configuration;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Node.Texts;

namespace Analytics.Actors.Node.Configuration;

/// <summary>Locates and reads the input files of CLI commands: pipelines, JSON configurations and records.</summary>
internal static class InputFiles
{
    /// <summary>The default path of the pipeline file, relative to a project folder.</summary>
    public static string PipelinePath { get; } = Path.Combine("cluster-config", "pipeline.json");

    /// <summary>The default path of the development node's configuration, relative to a project folder.</summary>
    public static string NodeConfigPath { get; } = Path.Combine("cluster-config", "development.json");

    /// <summary>The path of the pipeline that ships with the program.</summary>
    public static string ShippedPipeline { get; } = Path.Combine(AppContext.BaseDirectory, PipelinePath);

    /// <summary>The pipeline of the current directory: cluster-config/pipeline.json or pipeline.json. Null if neither exists.</summary>
    public static string? LocalPipeline => new[] { PipelinePath, Path.GetFileName(PipelinePath) }.FirstOrDefault(File.Exists);

    /// <summary>The pipeline to use if none is specified. The current directory's pipeline takes precedence over the shipped one.</summary>
    public static string DefaultPipeline => LocalPipeline ?? ShippedPipeline;

    /// <summary>Reads a pipeline. An invalid pipeline ends the command with exit code 2.</summary>
    public static PipelineConfiguration Pipeline(string? file)
    {
        var reading = ConfigurationFile.ReadPipeline(file ?? DefaultPipeline);
        return reading.Configuration ?? throw new BadArgumentsException(string.Join(Environment.NewLine, reading.Problems));
    }

    /// <summary>Reads the text of a JSON configuration. An invalid file ends the command with exit code 2.</summary>
    public static string Json(string file)
    {
        var problems = new ConfigurationProblems(file);
        return ConfigurationFile.ReadJson(file, problems) ?? throw new BadArgumentsException(string.Join(Environment.NewLine, problems.Errors));
    }

    /// <summary>Returns the text of a pipeline file as a cluster stores it, with the entries of its lookup files. Never write it back to the file.</summary>
    /// <exception cref="BadArgumentsException">The pipeline file or a lookup file cannot be read.</exception>
    /// <param name="error">Receives the warnings about these files, which a node cannot find in the text.</param>
    public static string PipelineText(string file, TextWriter? error = null)
    {
        List<ConfigurationProblem> problems = [];
        var notes = new ConfigurationProblems(file);
        var text = ConfigurationFile.EmbedFiles(Json(file), file, problems, notes);
        foreach (var warning in notes.Warnings) error?.WriteLine($"Warning: {warning}");
        return text ?? throw new BadArgumentsException(string.Join(Environment.NewLine, problems));
    }

    /// <summary>Reads the text of a record file. An unreadable file ends the command with exit code 2.</summary>
    /// <param name="file">The path, or <c>-</c> for standard input.</param>
    /// <param name="encoding">The value of <c>--encoding</c>.</param>
    public static string Records(string file, string? encoding)
    {
        CheckEncoding(encoding);
        try
        {
            if (file == "-") return UserFile.Read(Console.OpenStandardInput(), encoding);
            if (!File.Exists(file))
                throw new BadArgumentsException($"--records {file}: {(Directory.Exists(file) ? "is a directory, not a file" : "the file does not exist")}.");
            return UserFile.Read(file, encoding);
        }
        catch (NotReadableException wrong)
        {
            throw new BadArgumentsException($"{(file == "-" ? "standard input" : file)} {wrong.Location}: {wrong.Advice(hasOption: true)}");
        }
        catch (Exception wrong) when (wrong is IOException or UnauthorizedAccessException)
        {
            throw new BadArgumentsException($"--records {file}: cannot read the file: {wrong.Message}");
        }
    }

    /// <summary>Rejects an unknown encoding name.</summary>
    public static void CheckEncoding(string? encoding)
    {
        try
        {
            if (encoding is not null) UserFile.EncodingOf(encoding);
        }
        catch (Exception unknown) when (unknown is ArgumentException or NotSupportedException)
        {
            throw new BadArgumentsException($"--encoding {encoding}: unknown encoding. Use a name such as {UserFile.Encodings}.");
        }
    }
}
