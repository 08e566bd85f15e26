using System.CommandLine;
using Analytics.Actors.Tool.Cli;
using Analytics.Actors.Workshop;

namespace Analytics.Actors.Tests.Tool.Cli;

/// <summary>Checks that "how many" is <c>--limit</c> in every command, and that the released names still work.</summary>
public sealed class LimitOptionTests
{
    private static readonly string[] ReleasedNames = ["--last", "--lines"];

    [Fact]
    public void Every_command_with_a_released_name_offers_only_limit()
    {
        var commands = All(CommandRoot.Root(CliContext.Default)).Concat(All(CommandRoot.Root(CliContext.Default, Workbench.Commands)));
        List<string> found = [];
        foreach (var command in commands)
        {
            var name = string.Join(' ', HelpText.Names(command));
            var examples = command.Options.Select(option => option.Action).OfType<HelpWithExamples>().SingleOrDefault()?.Text ?? "";
            var help = HelpText.Of(command, examples, 80);
            help.ShouldNotMatch(@"--(last|lines)\b", $"use a {nameof(LimitOption)} in \"{name}\", and name only --limit");
            foreach (var option in command.Options.Where(option => option.Aliases.Append(option.Name).Intersect(ReleasedNames).Any()))
            {
                help.ShouldContain("--limit N", customMessage: $"use a {nameof(LimitOption)} in \"{name}\"");
                found.Add($"{name} {option.Name}");
            }
        }

        found.Distinct().ShouldBe(["config suggest --last", "log tail --lines", "records --last", "results --lines"], ignoreOrder: true);
    }

    [Theory]
    [InlineData("config suggest T --l")]
    [InlineData("log tail --l")]
    [InlineData("records T --l")]
    [InlineData("results m --l")]
    public async Task Completion_offers_only_limit(string line)
    {
        var offered = (await CommandRun.RunAsync($"[suggest:{line.Length}]", line)).Lines;
        offered.ShouldContain("--limit");
        offered.Intersect(ReleasedNames).ShouldBeEmpty();
    }

    [Theory]
    [InlineData("log tail --limit 0", "--limit 0: The value must be between 1 and 10000.")]
    [InlineData("log tail --lines 0", "--lines 0: The value must be between 1 and 10000.")]
    [InlineData("results m --limit 10001", "--limit 10001: The value must be between 1 and 10000.")]
    [InlineData("config suggest - --limit 0", "--limit 0: The value must be between 1 and 2147483647.")]
    [InlineData("config suggest - --last -1", "--last -1: The value must be between 1 and 2147483647.")]
    [InlineData("config suggest - --last 1 --limit 2", "--last is another name for --limit. Pass only --limit.")]
    [InlineData("records T --last few", "--last few: The value must be a whole number.")]
    [InlineData("records T --last 1 --limit 2", "--last is another name for --limit. Pass only --limit.")]
    public async Task An_error_names_the_option_as_it_was_typed(string line, string message)
    {
        var run = await CommandRun.RunAsync(line.Split(' '));
        run.Code.ShouldBe(2);
        run.Error.ShouldStartWith(message);
    }

    [Fact]
    public async Task Suggest_samples_the_same_records_with_both_names()
    {
        var folder = Directory.CreateTempSubdirectory("limit-test-");
        try
        {
            var file = Path.Combine(folder.FullName, "records.jsonl");
            await File.WriteAllLinesAsync(file, Enumerable.Range(0, 5).Select(number => $$"""{"stationId": "S{{number}}", "power": 1}"""));
            var run = await CommandRun.RunAsync("config", "suggest", file, "--topic", "T", "--limit", "2");
            run.Output.ShouldContain("accepts 2 of 2 sampled records");
            (await CommandRun.RunAsync("config", "suggest", file, "--topic", "T", "--last", "2")).ShouldBe(run);
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }

    private static IEnumerable<Command> All(Command command) => command.Subcommands.SelectMany(All).Prepend(command);
}
