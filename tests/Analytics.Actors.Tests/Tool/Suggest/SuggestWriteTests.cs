using System.Text.Json;
using System.Text.Json.Nodes;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Tests.Core.Pipeline;
using Analytics.Actors.Tool.Cli.Authoring;
using Analytics.Actors.Tool.Suggest;

namespace Analytics.Actors.Tests.Tool.Suggest;

/// <summary>Tests that <c>config suggest --write</c> keeps the existing declarations of a pipeline file working.</summary>
public sealed class SuggestWriteTests : IDisposable
{
    private readonly DirectoryInfo folder = Directory.CreateTempSubdirectory("suggest");

    private string Pipeline => Path.Combine(folder.FullName, "pipeline.json");

    public void Dispose() => folder.Delete(recursive: true);

    [Fact]
    public async Task Declarations_are_added_once_and_beside_those_with_the_same_name()
    {
        File.Copy(PipelineFiles.Default, Pipeline);
        await SuggestAsync();
        var text = await File.ReadAllTextAsync(Pipeline);
        PipelineFiles.Valid(text).Topics.Values.Where(topic => topic.Source == "FRAMES").Select(topic => topic.Name)
            .ShouldBe(["FRAMES-POWER", "FRAMES-SESSIONS", "FRAMES-STATUS", "FRAMES-ERRORS", ShippedNames.Availability, ShippedNames.Attempts], ignoreOrder: true);
        text.ShouldContain($"The pipeline already declares {ShippedNames.Power}");
        var written = JsonNode.Parse(text, documentOptions: new() { CommentHandling = JsonCommentHandling.Skip })!["topics"]!;
        foreach (var (name, declaration) in PipelineFiles.DefaultJson()["topics"]!.AsObject()) JsonNode.DeepEquals(written[name], declaration).ShouldBeTrue();

        (await Should.ThrowAsync<BadArgumentsException>(SuggestAsync)).Message.ShouldContain("already declares FRAMES");
        (await File.ReadAllTextAsync(Pipeline)).ShouldBe(text);
    }

    [Fact]
    public async Task A_file_that_would_become_invalid_is_not_changed()
    {
        const string Text = """{ "timeZone": "+08:00", "topics": { "FRAMES": { "scope": "global" } }, "modules": {} }""";
        await File.WriteAllTextAsync(Pipeline, Text);
        (await Should.ThrowAsync<BadArgumentsException>(SuggestAsync)).Message.ShouldContain("a global topic cannot share its source");
        (await File.ReadAllTextAsync(Pipeline)).ShouldBe(Text);
    }

    [Fact]
    public async Task A_missing_folder_of_the_pipeline_is_named()
    {
        var missing = Path.Combine(folder.FullName, "missing");
        (await Should.ThrowAsync<BadArgumentsException>(() => SuggestAsync(Path.Combine(missing, "pipeline.json"))))
            .Message.ShouldContain($"the folder {missing} does not exist");
    }

    private Task SuggestAsync() => SuggestAsync(Pipeline);

    private async Task SuggestAsync(string pipeline)
    {
        var records = Path.Combine(folder.FullName, "frames.jsonl");
        await File.WriteAllTextAsync(records, """{"topic":"FRAMES","timestamp":1762243201000,"key":"CP1","value":[2,"m1","Heartbeat",{}]}""");
        using var output = new StringWriter();
        await new SuggestCommand().Command().Parse([records, "--write", pipeline, "--pipeline", PipelineFiles.Default])
            .InvokeAsync(new() { Output = output, EnableDefaultExceptionHandler = false });
    }
}
