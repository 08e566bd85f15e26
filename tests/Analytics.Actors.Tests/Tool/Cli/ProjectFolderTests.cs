using System.Diagnostics;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Tests.Core.Pipeline;
using Analytics.Actors.Tests.Tidy;
using Analytics.Actors.Tool.Terminal;

namespace Analytics.Actors.Tests.Tool.Cli;

/// <summary>
/// Tests the files that the program finds and creates in a folder outside a checkout. The tests start processes, because all in-process tests share
/// one current directory.
/// </summary>
[Trait("Tier", "Component")]
public sealed class ProjectFolderTests : IDisposable
{
    private readonly string folder = Directory.CreateTempSubdirectory("analytics-own-").FullName;

    [Fact]
    public async Task Creating_a_module_in_an_empty_folder_also_creates_a_configuration()
    {
        var (code, output) = await RunAsync("modules", "new", "peak_power");
        code.ShouldBe(0, output);
        Directory.EnumerateFiles(folder, "*", SearchOption.AllDirectories).Select(file => Path.GetRelativePath(folder, file)).Order(StringComparer.Ordinal)
            .ShouldBe(
        [
            "cluster-config/development.json", "cluster-config/modules/peak_power.py", "cluster-config/modules/test_peak_power.py",
            "cluster-config/node.schema.json", "cluster-config/pipeline.json", "cluster-config/pipeline.schema.json",
        ]);
        PipelineFiles.Valid(await File.ReadAllTextAsync(Path.Combine(folder, "cluster-config", "pipeline.json"))).Modules.ContainsKey("peak_power")
            .ShouldBeTrue();
        (await RunAsync("modules", "new", "peak_power")).Code.ShouldBe(2);
    }

    [Fact]
    public async Task A_rejected_module_name_creates_no_files()
    {
        (await RunAsync("modules", "new", "load_prediction")).Code.ShouldBe(2);
        Directory.EnumerateFileSystemEntries(folder).ShouldBeEmpty();
    }

    [Fact]
    [Trait("Tier", "Gate")]
    public async Task A_single_pipeline_is_enough_for_modules_and_nodes()
    {
        var pipeline = Path.Combine(folder, "pipeline.json");
        await File.WriteAllTextAsync(pipeline, """{ "topics": { "T": {} }, "modules": {} }""");
        (await RunAsync("modules", "new", "extra")).Code.ShouldBe(0);
        File.Exists(Path.Combine(folder, "modules", "extra.py")).ShouldBeTrue();

        // If the node used a different pipeline file, it would start despite this error.
        await File.WriteAllTextAsync(pipeline, """{ "topics": { "T": { "windw": 1 } } }""");
        var (code, output) = await RunAsync("node");
        code.ShouldBe(2, output);
        output.ShouldContain("pipeline.json: topics.T.windw");
    }

    [Theory]
    [Trait("Tier", "Gate")]
    [InlineData("config check")]
    [InlineData("config plan pipeline.json")]
    [InlineData("node --config node.json")]
    [InlineData("trace --records absent.jsonl")]
    [InlineData("trace --records absent.jsonl --pipeline pipeline.json")]
    [InlineData("modules try mine --records absent.jsonl")]
    [InlineData("export --module mine --records absent.jsonl --out -")]
    [InlineData("evaluate --module mine --records absent.jsonl")]
    public async Task A_command_without_its_files_names_the_command_that_creates_them(string command) =>
        (await RunAsync(command.Split(' '))).Output.ShouldContain("run \"analytics config init\"");

    [Theory]
    [Trait("Tier", "Gate")]
    [InlineData(null, "cluster-config/pipeline.json: 22 topics")]
    [InlineData("--ocpp", "10 modules")]
    public async Task Init_creates_a_valid_project(string? option, string summary)
    {
        (await RunAsync(["config", "init", .. option is null ? [] : (string[])[option]])).Code.ShouldBe(0);
        var (code, output) = await RunAsync("config", "check");
        code.ShouldBe(0, output);
        output.ShouldContain(summary);
        output.ShouldNotContain("config init");
    }

    [Fact]
    public async Task Init_keeps_an_existing_pipeline_in_use()
    {
        await File.WriteAllTextAsync(Path.Combine(folder, "pipeline.json"), """{ "topics": { "MINE": {} }, "modules": {} }""");
        (await RunAsync("config", "init")).Output.ShouldStartWith("Kept pipeline.json");
        var options = NodeConfiguration.Read(Path.Combine(folder, InputFiles.NodeConfigPath), new Dictionary<string, string>(), []).Options!;
        InputFiles.Pipeline(options.Pipeline).Topics.Keys.ShouldBe(["MINE"]);
        options.Code.Folders.ShouldBe([Path.Combine(folder, "modules")]);
    }

    [Theory]
    [Trait("Tier", "Gate")]
    [InlineData("config init", "America/Denver", "the zone of this machine")]
    [InlineData("config init --ocpp", "America/Denver", "the zone of this machine")]
    [InlineData("modules new peak_power", "America/Denver", "the zone of this machine")]
    [InlineData("config init --time-zone +05:30", "+05:30", "as --time-zone specifies")]
    public async Task A_new_pipeline_gets_the_local_time_zone_unless_one_is_given(string command, string zone, string origin)
    {
        var (code, output) = await RunAsync(command.Split(' '));
        code.ShouldBe(0, output);
        output.ShouldContain($"Set \"timeZone\" to \"{zone}\", {origin}.");
        InputFiles.Pipeline(Path.Combine(folder, InputFiles.PipelinePath)).TimeZone.Text.ShouldBe(zone);
    }

    [Fact]
    public async Task The_samples_are_copied_without_overwriting_a_file()
    {
        await File.WriteAllTextAsync(Path.Combine(folder, "sessions.csv"), "mine");
        (await RunAsync("samples")).Output.ShouldContain("Kept sessions.csv");
        (await File.ReadAllTextAsync(Path.Combine(folder, "sessions.csv"))).ShouldBe("mine");
        (await File.ReadAllTextAsync(Path.Combine(folder, "chargers.log")))
            .ShouldBe(await File.ReadAllTextAsync(Path.Combine(Repository.Root, "docs", "samples", "chargers.log")));
        Directory.GetFiles(Path.Combine(Repository.Root, "docs", "samples"))
            .Where(sample => !File.Exists(Path.Combine(folder, Path.GetFileName(sample)))).ShouldBeEmpty();
    }

    public void Dispose() => Directory.Delete(folder, true);

    private async Task<(int Code, string Output)> RunAsync(params string[] arguments)
    {
        var start = SelfLauncher.With(arguments);
        start.WorkingDirectory = folder;
        start.Environment["TZ"] = "America/Denver";
        using var process = Process.Start(start)!;
        process.StandardInput.Close();
        var error = process.StandardError.ReadToEndAsync();
        var output = await process.StandardOutput.ReadToEndAsync();
        await process.WaitForExitAsync();
        return (process.ExitCode, output + await error);
    }
}
