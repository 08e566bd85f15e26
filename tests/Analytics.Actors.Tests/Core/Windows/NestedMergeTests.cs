using System.Text.Json.Nodes;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Core.Windows;
using Analytics.Actors.Core.Windows.Shaping;
using Analytics.Actors.Tests.Core.Pipeline;

namespace Analytics.Actors.Tests.Core.Windows;

/// <summary>Tests that mode merge merges nested objects field by field.</summary>
public class NestedMergeTests
{
    private const long NowMs = 1_762_225_200_000;

    private static readonly TopicConfiguration Topic =
        PipelineFiles.Valid(PipelineFiles.WithTopic("""  "mode": "merge", "time": "t", "fields": ["p"]  """)).Topics["T"];

    [Theory]
    [InlineData("""[{"start":7,"id":1},{"stop":9,"id":1}]""", """{"start":7,"stop":9,"id":1}""")]
    [InlineData("""[{"a":{"x":1,"y":1}},{"a":{"y":2,"x":null}},null]""", """{"a":{"x":1,"y":2}}""")]
    [InlineData("""[{"a":[1,2]},{"a":[3]}]""", """{"a":[3]}""")]
    [InlineData("""[{"a":1},5,{"b":2}]""", """{"b":2}""")]
    public void The_newest_value_of_each_nested_field_is_used(string updates, string expected) =>
        Merge(JsonNode.Parse(updates)!.AsArray().Index()).ShouldBe(Canonical(JsonNode.Parse(expected)));

    [Fact]
    public void Any_order_with_repeats_and_restarts_equals_a_merge_in_time_order()
    {
        var random = TestSeed.Random(41);
        for (var round = 0; round < 500; round++)
        {
            var updates = Enumerable.Range(0, random.Next(1, 9)).Select(_ => RandomValue(random, 0)).ToList();
            var arrivals = updates.Index().Concat(updates.Index().Where(_ => random.Next(4) == 0)).ToArray();
            random.Shuffle(arrivals);
            Merge(arrivals).ShouldBe(Canonical(updates.Aggregate(Reference)), string.Join(" ", updates.Select(Canonical)));
        }
    }

    [Fact]
    public void An_object_whose_field_names_keep_changing_stays_bounded()
    {
        var merged = Merge(Enumerable.Range(0, 60).Select(index => (JsonNode?)new JsonObject { [$"k{index}"] = new string('x', 1_000) }).Index());
        merged.ShouldContain("k58:");
        merged.ShouldContain("k59:");
        merged.Length.ShouldBeLessThan(30_000);
    }

    private static string Merge(IEnumerable<(int Index, JsonNode? Item)> updates)
    {
        var window = TopicWindows.Create(Topic, LocalClock.Utc);
        foreach (var (index, item) in updates)
        {
            var json = new JsonObject { ["t"] = NowMs - 60_000 + (index * 1_000), ["p"] = item?.DeepClone() }.ToJsonString();
            window.Apply(DefaultTopics.Items(json), NowMs, NowMs).Rejected.ShouldBeEmpty();
            if (index % 3 == 0) window = TopicWindows.Load(Topic, LocalClock.Utc, window.Save());
        }

        return Canonical(JsonNode.Parse(window.Shape()!.ToJsonObject())!["p"]);
    }

    private static JsonNode? Reference(JsonNode? older, JsonNode? newer)
    {
        if (older is not JsonObject first || newer is not JsonObject second) return (newer ?? older)?.DeepClone();
        var merged = first.DeepClone().AsObject();
        foreach (var (name, value) in second) merged[name] = Reference(first[name], value);
        return merged;
    }

    private static JsonNode? RandomValue(Random random, int depth)
    {
        if (depth == 3 || random.Next(6 - (2 * depth)) == 0) return random.Next(4) == 0 ? null : JsonValue.Create(random.Next(100));
        var value = new JsonObject();
        foreach (var name in "abc".Where(_ => random.Next(2) == 0)) value[name.ToString()] = RandomValue(random, depth + 1);
        return value;
    }

    // A null field and an absent field mean the same, and the order of fields does not matter.
    private static string Canonical(JsonNode? value) => value is JsonObject fields
        ? "{" + string.Join(",", fields.Where(field => field.Value is not null).Select(field => $"{field.Key}:{Canonical(field.Value)}")
            .Order(StringComparer.Ordinal)) + "}"
        : value?.ToJsonString() ?? "null";
}
