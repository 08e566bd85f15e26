namespace Analytics.Actors.Tests.Tool.Cli;

/// <summary>Checks that "how many" is <c>--limit</c> in every command.</summary>
public sealed class LimitOptionTests
{
    [Theory]
    [InlineData("log tail --limit 0", "--limit 0: The value must be between 1 and 10000.")]
    [InlineData("results m --limit 10001", "--limit 10001: The value must be between 1 and 10000.")]
    [InlineData("config suggest - --limit 0", "--limit 0: The value must be between 1 and 2147483647.")]
    [InlineData("records T --limit few", "--limit few: The value must be a whole number.")]
    public async Task An_invalid_limit_is_refused(string line, string message)
    {
        var run = await CommandRun.RunAsync(line.Split(' '));
        run.Code.ShouldBe(2);
        run.Error.ShouldStartWith(message);
    }

    [Fact]
    public async Task Suggest_samples_only_the_limit()
    {
        var folder = Directory.CreateTempSubdirectory("limit-test-");
        try
        {
            var file = Path.Combine(folder.FullName, "records.jsonl");
            await File.WriteAllLinesAsync(file, Enumerable.Range(0, 5).Select(number => $$"""{"stationId": "S{{number}}", "power": 1}"""));
            var run = await CommandRun.RunAsync("config", "suggest", file, "--topic", "T", "--limit", "2");
            run.Output.ShouldContain("accepts 2 of 2 sampled records");
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }
}
