using System.Runtime.Versioning;
using System.Text.Json.Nodes;
using Analytics.Actors.Integration.Support;

namespace Analytics.Actors.Integration.Manual;

/// <summary>
/// Runs the commands of the manual as printed, with real processes, and compares their output with the pages. <see cref="ManualPage"/> describes how a
/// page marks its blocks.
/// </summary>
[SupportedOSPlatform("linux")]
public class ManualCommandTests
{
    [Fact]
    public async Task Both_pipelines_of_the_README_produce_the_printed_upload()
    {
        var readme = ManualPage.Read("README.md");
        // The README prints the upload as indented JSON, and omits some fields.
        var upload = JsonNode.Parse(readme.Split("```json\n")[1].Split("```")[0])!.AsObject();
        var fields = upload.Select(field => $"\"{field.Key}\":{field.Value!.ToJsonString()}");
        var output = $"...\n...{string.Join("...", fields)}...\n";
        var commands = ManualPage.Parse(readme).OfType<CommandStep>().Select(command => command with { Output = output }).ToList();
        commands.Count.ShouldBe(2);

        using var machine = new ReaderMachine("README.md");
        machine.UseClone("docs/example");
        await machine.FollowAsync(commands);
    }

    [Fact]
    public void The_README_shows_the_files_of_its_example_as_they_are()
    {
        var files = ManualPage.Parse(ManualPage.Read("README.md")).OfType<FileStep>().ToList();
        files.ShouldNotBeEmpty();
        foreach (var file in files) file.Content.ShouldBe(ManualPage.Read(file.Path));
    }

    /// <summary>The model tutorial needs the Debian package python3-sklearn, which <c>test.sh --suite manual</c> installs.</summary>
    [Theory, Trait(Suite.Trait, Suite.Manual)]
    [InlineData("docs/quickstart.md")]
    [InlineData("docs/tutorial.md")]
    [InlineData("docs/csharp-tutorial.md")]
    [InlineData("docs/migration.md")]
    [InlineData("docs/raw-telemetry.md")]
    [InlineData("docs/recipes.md")]
    [InlineData("docs/databases.md")]
    [InlineData("docs/grid-tutorial.md")]
    [InlineData("docs/http-service.md")]
    [InlineData("docs/log-tutorial.md")]
    [InlineData("docs/model-tutorial.md")]
    public async Task The_commands_of_a_page_run_as_printed(string page)
    {
        var steps = ManualPage.Parse(ManualPage.Read(page));
        steps.OfType<CommandStep>().ShouldContain(command => command.Output != null);
        using var machine = new ReaderMachine(page);
        await machine.FollowAsync(steps);
    }

    [Theory]
    [InlineData("```sh\necho 1\n```\n```text\n2\n```")]
    [InlineData("```sh\nfalse\ntrue\n```")]
    [InlineData("```sh\nfalse | cat\n```")]
    public async Task Different_output_or_a_failed_command_fails_the_page(string markdown)
    {
        using var machine = new ReaderMachine("page.md");
        var failure = await Record.ExceptionAsync(() => machine.FollowAsync(ManualPage.Parse(markdown)));
        failure.ShouldNotBeNull().Message.ShouldContain("page.md:1:");
    }

    [Theory]
    [InlineData("```\nanalytics demo\n```")]
    [InlineData("```bash\nanalytics demo\n```")]
    [InlineData("```sh rerty\nanalytics demo\n```")]
    [InlineData("```text\npassed\n```")]
    [InlineData("```sh\nanalytics demo")]
    [InlineData("- item\n  ```sh\n  analytics demo\n  ```\n\n```sh\ntrue\n```")]
    public void A_block_that_would_stay_unchecked_is_rejected(string markdown) => Should.Throw<FormatException>(() => ManualPage.Parse(markdown));

    [Theory]
    [InlineData("2026-01-02 03:04:05Z  METERS:0:4", "2027-11-12 13:14:15Z METERS:3:17", true)]
    [InlineData("at 127.0.0.1:9092 after 1.5 ms", "at 127.0.0.1:40123 after 2m3s", true)]
    [InlineData("first\n...\nlast: ...", "first\nsecond\nthird\nlast: anything", true)]
    [InlineData("S1  peakKw 72.5", "S1  peakKw 72.6", false)]
    [InlineData("2025-11-04T10:00:00Z", "2025-11-04T10:00:01Z", false)]
    [InlineData("healthy\n...", "not healthy\nnodes 1", false)]
    [InlineData("first", "first\nsecond", false)]
    [InlineData("first ...", "first line\nsecond", false)]
    public void Only_variable_values_and_marked_omissions_may_differ(string printed, string actual, bool matches) =>
        PrintedOutput.Matches(printed, actual).ShouldBe(matches);
}
