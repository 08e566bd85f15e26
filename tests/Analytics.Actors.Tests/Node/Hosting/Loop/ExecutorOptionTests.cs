using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Tests.Core.Pipeline;

namespace Analytics.Actors.Tests.Node.Hosting.Loop;

/// <summary>Tests the node setting <c>executors</c> and its default.</summary>
public class ExecutorOptionTests
{
    [Theory]
    [InlineData("shards=16", 1, 1)]
    [InlineData("shards=16", 2, 1)]
    [InlineData("shards=16", 3, 3)]
    [InlineData("shards=16", 64, 16)]
    [InlineData("executors=5", 2, 5)]
    [InlineData("executors=1", 8, 1)]
    [InlineData("executors=100", 8, 16)]
    [InlineData("roles=[\"api\"]", 8, 1)]
    public void The_number_follows_the_setting_or_the_processors_and_never_exceeds_the_shards(string setting, int processors, int expected) =>
        Read([], setting).Options.ShouldNotBeNull().ExecutorsFor(processors).ShouldBe(expected);

    [Fact]
    public void An_environment_variable_sets_the_number() =>
        Read(new() { ["ANALYTICS__EXECUTORS"] = "6" }).Options.ShouldNotBeNull().Describe().ShouldContain("\nexecutors: 6\n");

    [Theory]
    [InlineData("0")]
    [InlineData("1025")]
    [InlineData("many")]
    public void An_invalid_number_is_rejected(string value) =>
        Read([], $"executors={value}").Problems.ShouldHaveSingleItem().ToString().ShouldContain("must be an integer from 1 to 1024");

    private static NodeOptionsResult Read(Dictionary<string, string> environment, params string[] settings) =>
        NodeConfiguration.Read(Path.Combine(PipelineFiles.Folder, "development.json"), environment, settings);
}
