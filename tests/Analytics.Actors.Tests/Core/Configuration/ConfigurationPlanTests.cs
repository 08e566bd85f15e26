using Analytics.Actors.Engine.Routing;
using Analytics.Actors.Tests.Core.Pipeline;

namespace Analytics.Actors.Tests.Core.Configuration;

/// <summary>Tests the plan for a configuration change: its effects, the routing rules that it changes, and the changes that are rejected.</summary>
public class ConfigurationPlanTests
{
    private const string Topic = """ "station": "stationId", "envelope": "object", "mode": "append", "window": 3, "shape": "fields", "fields": ["a"] """;
    private const string Module = """ "topics": ["METERS"] """;
    private const string After = """, "after": { "topics": ["METERS"], "dependsOn": ["m"] } """;
    private readonly string before = Text(Topic, Module);

    [Fact]
    public void The_same_file_changes_nothing()
    {
        const string Chosen = """ "topics": ["METERS"], "trigger": { "event": ["METERS"] } """;
        var plan = ConfigurationPlan.Of(PipelineFiles.Valid(Text(Topic, Chosen, After)), PipelineFiles.Valid(Text(Topic, Chosen, After)));
        (plan.Changes.Count, plan.Refused.Count, plan.Rerouted.Count).ShouldBe((0, 0, 0));
    }

    [Fact]
    public void The_first_settings_of_a_built_in_module_are_no_change_of_its_code()
    {
        var plan = ConfigurationPlan.Of(
            PipelineFiles.Valid(WithModule("")), PipelineFiles.Valid(WithModule(""", "settings": { "rule": "nevi" }""")));
        plan.Changes.ShouldHaveSingleItem().Effect.ShouldBe("subsequent calls use the new settings");

        static string WithModule(string keys) => $$"""
            { "topics": { "UP": { "source": "frames", "ocpp": "availability" } }, "modules": { "reliability": { "topics": ["UP"]{{keys}} } } }
            """;
    }

    [Theory]
    [InlineData("\"retries\": 5")]
    [InlineData("\"callTimeout\": \"7s\"")]
    [InlineData("\"requires\": \"any\"")]
    public void A_changed_call_option_applies_to_subsequent_calls(string option) => Plan(Text(Topic, $"{Module}, {option}")).Changes.ShouldHaveSingleItem()
        .ShouldSatisfyAllConditions(change => change.What.ShouldBe("module m"),
            change => change.Effect.ShouldBe("applies to subsequent calls. Pending calls are kept"));

    [Theory]
    [InlineData("\"window\": 3", "\"window\": 5", "windows keep their data and grow")]
    [InlineData("\"window\": 3", "\"window\": 2", "windows are truncated to the newest entries")]
    [InlineData("\"fields\": [\"a\"]", "\"fields\": [\"b\"]", "Windows keep the data that is still compatible")]
    [InlineData("\"window\": 3", "\"window\": 3, \"ttl\": \"1h\"", "entries older than the ttl are dropped")]
    [InlineData("\"window\": 3", "\"window\": 3, \"time\": \"at\"", "applies to new records")]
    [InlineData("\"mode\": \"append\", \"window\": 3, \"shape\": \"fields\", \"fields\": [\"a\"]",
        "\"mode\": \"second\", \"window\": 3, \"shape\": { \"kind\": \"orders\", \"member\": \"car_order\" }",
        "windows are cleared, because their type changes")]
    public void Window_changes_do_not_reroute_records(string old, string changed, string effect)
    {
        var plan = Plan(Text(Topic.Replace(old, changed, StringComparison.Ordinal), Module));
        plan.Changes.ShouldContain(change => change.What == "topic METERS" && change.Effect.Contains(effect));
        // Which fields a topic reads decides whether a repeated field rejects an item.
        plan.Rerouted.ShouldAllBe(rule => rule.Name == "fields of METERS");
        plan.Refused.ShouldBeEmpty();
    }

    [Theory]
    [InlineData("\"envelope\": \"object\"", "\"envelope\": \"list\"", "topic METERS")]
    [InlineData("\"station\": \"stationId\"", "\"station\": \"id\"", "topic METERS")]
    [InlineData("\"window\": 3", "\"window\": 3, \"triggers\": false", "batches of METERS")]
    public void A_changed_routing_rule_is_named(string old, string changed, string rule) =>
        Plan(Text(Topic.Replace(old, changed, StringComparison.Ordinal),
            """ "topics": ["METERS"], "trigger": { "event": true, "interval": "1h" } """)).Rerouted.ShouldContain(changed => changed.Name == rule);

    [Theory]
    [InlineData("\"station\": \"stationId\", \"envelope\": \"object\"", "\"station\": \"id\", \"envelope\": [\"rows\", \"list\"]",
        """envelope "object" -> ["rows","list"], station "stationId" -> "id" """)]
    [InlineData("\"window\": 3", "\"window\": 3, \"ttl\": \"2h\"", """ttl default -> "2h" """)]
    [InlineData("\"window\": 3,", "", "window 3 -> default")]
    [InlineData("\"fields\": [\"a\"]", "\"fields\": [\"a\", \"功率\"]", """fields ["a"] -> ["a","功率"]""")]
    [InlineData("\"mode\": \"append\"", "\"mode\": \"replace\"", """mode "append" -> "replace" """)]
    public void A_topic_change_is_described_with_the_keys_and_values_of_the_file(string old, string changed, string expected) =>
        Plan(Text(Topic.Replace(old, changed, StringComparison.Ordinal), Module)).Changes.ShouldHaveSingleItem().Change.ShouldBe(expected.Trim());

    [Theory]
    [InlineData("\"callTimeout\": \"7s\", \"onIncomplete\": \"wait\"", """callTimeout default -> "7s", onIncomplete default -> "wait" """)]
    [InlineData("\"code\": \"python:m:m\", \"python\": \"torch\"", """code default -> "python:m:m", python default -> "torch" """)]
    [InlineData("\"batch\": { \"deadline\": \"9s\" }", """batch default -> {"deadline":"9s"}""")]
    [InlineData("\"settings\": { \"password\": \"x\" }, \"code\": \"python:m:m\"", "settings")]
    public void A_module_change_is_described_with_the_keys_and_values_of_the_file(string options, string expected) =>
        Plan(Text(Topic, $"{Module}, {options}")).Changes.ShouldContain(change => change.Change == expected.Trim());

    [Fact]
    public void Adding_or_disabling_a_module_changes_the_batch_routing_rules()
    {
        var added = Plan(Text(Topic, Module, """, "extra": { "topics": ["METERS"] } """));
        added.Changes.ShouldContain(change => change.What == "module extra" && change.Change == "added");
        added.Rerouted.Single(rule => rule.Name == "batches of METERS").Given.ShouldBe("m, extra");
        var alone = Plan(Text(Topic, Module, """, "extra": { "topics": ["METERS"], "batch": "none" } """));
        alone.Rerouted.Select(rule => rule.Name).ShouldNotContain("batches of METERS");
        var disabled = Plan(Text(Topic, Module + ", \"enabled\": false"));
        disabled.Changes.ShouldContain(change => change.What == "module m" && change.Change == "disabled");
        disabled.Rerouted.Single().Given.ShouldBe("");
    }

    [Theory]
    [InlineData("\"external\": true", "modules that depend on m receive its results directly, and the results of other producers (external) from Kafka")]
    [InlineData("\"scope\": \"global\", \"triggers\": false",
        "consumed if an enabled module depends on m, because every station receives its records (scope \"global\")")]
    [InlineData("\"envelope\": \"list\"", "consumed if an enabled module depends on m, because the topic's declared record format differs from the upload format")]
    [InlineData("\"station\": \"id\"", "each result of m goes directly to the key that it names")]
    public void A_plan_describes_how_results_reach_dependent_modules(string output, string effect)
    {
        var kept = PipelineFiles.Valid(Text(Topic, Module, After));
        var read = PipelineFiles.Valid(
            Text(Topic, Module, After).Replace("\"METERS\": {", "\"MODULE-OUTPUT-M\": { " + output + " }, \"METERS\": {", StringComparison.Ordinal));
        ConfigurationPlan.Of(kept, read).Changes.ShouldContain(change => change.What == "topic MODULE-OUTPUT-M" && change.Effect == effect);
        ConfigurationPlan.Of(read, kept).Changes.ShouldContain(change => change.Effect == "modules that depend on m receive its results directly");
    }

    [Theory]
    [InlineData("earliest", "from the earliest offset")]
    [InlineData("latest", "from the latest offset")]
    [InlineData("timestamp:2025-11-04T00:00:00+08:00", "from 2025-11-03 16:00:00Z")]
    [InlineData("group:old-platform", "from the committed offsets of consumer group old-platform")]
    public void A_plan_describes_the_start_position_of_a_new_topic(string start, string expected) =>
        Plan(Text($"{Topic} }}, \"MORE\": {{ {Topic}, \"start\": \"{start}\"", Module)).Changes.ShouldHaveSingleItem()
            .Effect.ShouldBe($"consumed {expected} if the consumer group has no stored offset");

    [Fact]
    public void A_scope_change_is_refused_with_advice()
    {
        var plan = Plan(
            Text(Topic.Replace("\"station\": \"stationId\"", "\"scope\": \"global\", \"triggers\": false", StringComparison.Ordinal),
                """ "topics": ["METERS"], "trigger": { "interval": "1h" } """));
        plan.Refused.Single().Effect.ShouldEndWith("Remove the topic, apply the pipeline, and then declare the topic again");
    }

    private ConfigurationPlan Plan(string after) => ConfigurationPlan.Of(PipelineFiles.Valid(before), PipelineFiles.Valid(after));

    private static string Text(string topic, string module, string more = "") =>
        $$"""{ "topics": { "METERS": { {{topic}} } }, "modules": { "m": { {{module}} }{{more}} } }""";
}
