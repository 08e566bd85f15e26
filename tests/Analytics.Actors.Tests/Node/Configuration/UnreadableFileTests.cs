using Analytics.Actors.Tests.Tool.Cli;

namespace Analytics.Actors.Tests.Node.Configuration;

/// <summary>Tests that a command explains a configuration file that it cannot read, and says what to do.</summary>
[Trait("Tier", "Component")]
public sealed class UnreadableFileTests : IDisposable
{
    private readonly string folder = Directory.CreateTempSubdirectory("analytics-unreadable-").FullName;

    [Theory]
    [InlineData("trace --records absent.jsonl --pipeline")]
    [InlineData("demo --pipeline")]
    [InlineData("config plan")]
    [InlineData("config import")]
    [InlineData("store show --config")]
    public async Task A_missing_or_unreadable_file_gets_a_plain_message(string command)
    {
        await ExpectAsync(Path.Combine(folder, "absent.json"), "The file does not exist. Check the path.");
        await ExpectAsync(folder, "The path is a directory. Specify a file in it.");
        var large = Path.Combine(folder, "large.json");
        using (var file = File.Create(large)) file.SetLength(17 << 20);
        await ExpectAsync(large, "The file exceeds the limit");
        var binary = Path.Combine(folder, "binary.json");
        await File.WriteAllBytesAsync(binary, [.. "{ \"a\": \""u8, 0xc3, 0x28, .. "\" }"u8]);
        await ExpectAsync(binary, "line 1, column 9: the text is not UTF-8");

        async Task ExpectAsync(string path, string message)
        {
            var run = await CommandRun.RunAsync([.. command.Split(' '), path]);
            run.Code.ShouldBe(2, run.Error);
            run.Error.ShouldContain($"{path}: {message}");
        }
    }

    public void Dispose() => Directory.Delete(folder, true);
}
