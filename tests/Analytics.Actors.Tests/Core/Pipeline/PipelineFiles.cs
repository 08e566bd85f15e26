using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Analytics.Actors.Charging;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Tests.Tidy;
using Analytics.Actors.Tool.Cli.Authoring;

namespace Analytics.Actors.Tests.Core.Pipeline;

/// <summary>Provides the default pipeline and modified copies, and runs <c>config check</c> on them.</summary>
internal static class PipelineFiles
{
    private static readonly JsonDocumentOptions WithComments = new() { CommentHandling = JsonCommentHandling.Skip, AllowTrailingCommas = true };

    public static string Folder { get; } = Path.Combine(Repository.Root, "cluster-config");
    public static string Default { get; } = Path.Combine(Folder, "pipeline.json");

    public static JsonObject DefaultJson() => (JsonObject)JsonNode.Parse(File.ReadAllBytes(Default), documentOptions: WithComments)!;

    public static PipelineConfiguration DefaultConfiguration()
    {
        var reading = ChargingPipeline.Read(File.ReadAllBytes(Default), Default);
        reading.Problems.ShouldBeEmpty();
        return reading.Configuration.ShouldNotBeNull();
    }

    /// <summary>Reads a pipeline that must be valid. Unless it names a time zone, it gets +08:00, in which most test data is written.</summary>
    public static PipelineConfiguration Valid(string text) => ValidAsWritten(StoredPipelines.StateFormerDefaults(text));

    public static PipelineConfiguration ValidAsWritten(string text)
    {
        var reading = ChargingPipeline.Read(Encoding.UTF8.GetBytes(text), "pipeline.json");
        reading.Problems.ShouldBeEmpty();
        return reading.Configuration.ShouldNotBeNull();
    }

    /// <summary>Returns a pipeline with one topic "T" that has the given options, and one module "m" that reads it.</summary>
    public static string WithTopic(string options) =>
        $$"""{ "topics": { "T": { {{options}} } }, "modules": { "m": { "topics": ["T"] } } }""";

    /// <summary>Returns a pipeline with the topics "T" and "G" (global), and one module "m" that has the given options.</summary>
    public static string WithModule(string options) =>
        $$"""{ "topics": { "T": {}, "G": { "scope": "global" } }, "modules": { "m": { {{options}} } } }""";

    /// <summary>Writes the text to a temporary file and checks it.</summary>
    public static CheckRun Check(string text) => Check(Encoding.UTF8.GetBytes(text));

    public static CheckRun Check(byte[] bytes)
    {
        var folder = Directory.CreateTempSubdirectory("pipeline-test-");
        try
        {
            var file = Path.Combine(folder.FullName, "pipeline.json");
            File.WriteAllBytes(file, bytes);
            return CheckFile(file);
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }

    public static CheckRun CheckFile(string file, bool json = false)
    {
        using var output = new StringWriter();
        using var error = new StringWriter();
        var exitCode = ConfigCheck.Run(file, null, new Dictionary<string, string>(), json, output, error);
        return new CheckRun(file, exitCode, output.ToString(), error.ToString());
    }
}

/// <summary>The result of one run of <c>config check</c>.</summary>
internal sealed record CheckRun(string File, int ExitCode, string Output, string Error)
{
    public IReadOnlyList<string> Lines => Error.Split(Environment.NewLine, StringSplitOptions.RemoveEmptyEntries);
}
