using Analytics.Actors.Tests.Core.Pipeline;
using Analytics.Actors.Tests.Tool.Cli;
using Analytics.Actors.Tests.Tool.RecordFiles.Logs;

namespace Analytics.Actors.Tests.Tool.Suggest;

/// <summary>Tests that <c>config suggest --write</c> prints a short summary of a file, and ends with a command that works for that file.</summary>
public sealed class NextCommandTests : IDisposable
{
    private readonly LogFiles files = new();

    public void Dispose() => files.Dispose();

    [Theory]
    [Trait("Suite", "tools")]
    [InlineData("chargers.log", "report")]
    [InlineData("sessions.csv", "evaluate")]
    public Task A_log_is_reported_and_sessions_are_backtested(string sample, string command) =>
        FollowAsync(Path.Combine(AppContext.BaseDirectory, "samples", sample), command);

    [Fact]
    public Task Other_records_are_traced_with_the_same_options() => FollowAsync(
        files.Write("meters.csv", ["stationId|measuredAt|powerKw", "S1|2025-11-04T10:00:00Z|11", "S1|2025-11-04T10:00:15Z|12"]),
        "trace", "--topic", "METERS", "--separator", "|");

    private async Task FollowAsync(string file, string command, params string[] options)
    {
        var run = await CommandRun.RunAsync(["config", "suggest", file, "--write", files.PathOf("pipeline.json"), "--pipeline", PipelineFiles.Default, .. options]);
        run.Code.ShouldBe(0, run.Error);
        run.Lines.Count.ShouldBeLessThanOrEqualTo(24, run.Output);
        run.Output.ShouldNotContain("config apply");
        string[] next = [.. run.Lines[^1].Trim().Split(' ').Skip(1).Select(word => word.Trim('\''))];
        next[0].ShouldBe(command);
        next.TakeLast(options.Length).ShouldBe(options);
        var followed = await CommandRun.RunAsync(next);
        followed.Code.ShouldBe(0, followed.Error);
    }
}
