using Analytics.Actors.Tests.Core.Pipeline;
using Analytics.Actors.Tests.Modules.Workers;

namespace Analytics.Actors.Tests.Tool.Cli;

/// <summary>Tests how local commands treat the <c>files</c> of a module.</summary>
public sealed class ModuleFileCommandTests : IAsyncLifetime
{
    private readonly ModuleFolder folder = new ModuleFolder()
        .Write("pipeline.json", """
            { "topics": { "T": { "fields": ["kw"] } }, "modules": { "m": { "topics": ["T"], "code": "python:m:f", "files": ["model.txt"] } } }
            """)
        .Write("records.jsonl", """{"topic": "T", "timestamp": 1762225200000, "value": {"stationId": "S1", "kw": 2}}""")
        .Write("modules/m.py", """
            from pathlib import Path
            def load(settings):
                global factor
                factor = int(Path(__file__).with_name("model.txt").read_text())
            def f(station_id, module_input):
                return {"scaled": factor * module_input["kw"]}
            """);

    private string PipelineFile => Path.Combine(folder.Root, "pipeline.json");

    [Fact]
    public void Config_check_refuses_a_missing_file_and_a_file_that_load_rejects()
    {
        var missing = PipelineFiles.CheckFile(PipelineFile);
        missing.ExitCode.ShouldBe(2);
        missing.Error.ShouldContain("modules.m.files: value \"model.txt\": \"model.txt\" was not found at");
        folder.Write("modules/model.txt", "corrupt");
        PipelineFiles.CheckFile(PipelineFile).Error.ShouldContain("(m.py:4, in load)");
        folder.Write("modules/model.txt", "3");
        PipelineFiles.CheckFile(PipelineFile).ExitCode.ShouldBe(0);
    }

    [Fact]
    [Trait("Tier", "Gate")]
    public async Task Watch_repeats_the_call_when_a_data_file_is_saved()
    {
        Queue<(string Written, string? Next)> steps = new([("was not found", "3"), ("scaled: 6", "40"), ("scaled: 80", null)]);
        var run = await CommandRun.UntilAsync(false, text =>
        {
            if (steps.TryPeek(out var step) && text.Contains(step.Written, StringComparison.Ordinal) && steps.Dequeue().Next is { } next)
                folder.Write("modules/model.txt", next);
            return steps.Count == 0;
        }, "modules", "try", "m", "--watch", "--pipeline", PipelineFile, "--records", Path.Combine(folder.Root, "records.jsonl"));
        run.Error.ShouldContain("model.txt was saved");
    }

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await folder.DisposeAsync();
}
