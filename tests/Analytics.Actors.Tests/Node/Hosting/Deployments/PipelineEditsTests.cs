using System.Text.Json;
using System.Text.Json.Nodes;
using Analytics.Actors.Node.Hosting.Deployments;

namespace Analytics.Actors.Tests.Node.Hosting.Deployments;

public sealed class PipelineEditsTests
{
    [Fact]
    public void Restoring_a_value_keeps_the_other_text()
    {
        const string Text = "{ /* é */ \"a\": { \"b\": 2, }, // note\n \"c\": [1] }";
        PipelineEdits.Restore(Text, """{ "a": { "b": [ 1 ] } }""", [["a", "b"], ["gone", "x"]]).ShouldBe(Text.Replace("2", "[ 1 ]"));
    }

    [Fact]
    public void Restoring_all_differences_gives_the_earlier_value()
    {
        var random = new Random(89);
        for (var round = 0; round < 500; round++)
        {
            var (earlier, later) = (Draw(3).ToJsonString(), Draw(3).ToJsonString(new JsonSerializerOptions { WriteIndented = true }));
            var restored = PipelineEdits.Restore(later, earlier, PipelineEdits.Differences(earlier, later));
            JsonNode.DeepEquals(JsonNode.Parse(restored), JsonNode.Parse(earlier)).ShouldBeTrue($"{earlier} {later} {restored}");
        }

        JsonObject Draw(int depth) => new(((string[])["a", "ü\"", "c"]).Where(_ => random.Next(3) > 0).Select(key => KeyValuePair.Create(
            key, (JsonNode?)(random.Next(depth > 0 ? 7 : 3) switch { 0 => null, 1 => random.Next(2), 2 => new JsonArray("é"), _ => Draw(depth - 1) }))));
    }
}
