using System.Text.Json.Nodes;
using Analytics.Actors.Engine.Cluster;
using Analytics.Actors.Node.Http.Peers;

namespace Analytics.Actors.Tests.Node.Http;

/// <summary>Tests how the responses of several nodes are merged into one response.</summary>
public class ClusterMergeTests
{
    [Fact]
    public void Counters_are_summed_including_names_that_only_one_node_has()
    {
        var sum = ClusterMerge.Counters(Of(
            """{"since":"2025-02-02","records":{"A":2},"checkpoint_seconds":0.5,"answers":1}""",
            """{"since":"2025-01-01","records":{"A":3,"B":1},"checkpoint_seconds":0.25,"late":4,"answers":2}"""));
        JsonNode.DeepEquals(sum,
            JsonNode.Parse("""{"since":"2025-01-01","records":{"A":5,"B":1},"checkpoint_seconds":0.75,"answers":3,"late":4,"nodes":["n0","n1"]}"""))
            .ShouldBeTrue(sum.ToJsonString());
    }

    [Fact]
    public void A_module_is_merged_into_one_entry_and_is_installed_only_if_all_nodes_have_it()
    {
        var modules = ClusterMerge.Modules(Of(
            """[{"module":"a","installed":true,"topics":["T"],"calls":{"result":1}},{"module":"b","installed":true,"calls":{"result":0}}]""",
            """[{"module":"a","installed":false,"topics":["T"],"calls":{"result":2}}]"""));
        JsonNode.DeepEquals(modules, JsonNode.Parse(
            """
            [{"module":"a","installed":false,"topics":["T"],"calls":{"result":3},"nodes":["n0","n1"]},
             {"module":"b","installed":true,"calls":{"result":0},"nodes":["n0"]}]
            """)).ShouldBeTrue(modules.ToJsonString());
    }

    [Fact]
    public void Lists_are_sorted_numerically_and_name_their_nodes()
    {
        var shards =
            ClusterMerge.List(Of("""[{"shard":10,"epoch":1},{"shard":2,"epoch":7}]""", """[{"shard":9,"epoch":1},{"shard":2,"epoch":8}]"""), "shard", "epoch");
        shards.Select(line => ((int)line!["shard"]!, (int)line["epoch"]!, (string)line["node"]!))
            .ShouldBe([(2, 7, "n0"), (2, 8, "n1"), (9, 1, "n1"), (10, 1, "n0")]);
    }

    [Fact]
    public void Stations_of_all_nodes_and_of_the_store_are_merged_into_pages()
    {
        JsonObject Page(string after, int limit)
        {
            string Node(params string[] ids)
            {
                var rest = ids.Where(id => string.CompareOrdinal(id, after) > 0).ToList();
                var shown = rest.Take(limit).ToList();
                return new JsonObject
                {
                    ["station_count"] = ids.Length,
                    ["stations"] = new JsonArray([.. shown.Select(id => (JsonNode)new JsonObject { ["station"] = id })]),
                    ["next"] = rest.Count > limit ? shown[^1] : null,
                }.ToJsonString();
            }

            var stored = new[] { "c", "x" }.Where(id => string.CompareOrdinal(id, after) > 0)
                .Select(id => ClusterMerge.Stale(new JsonObject { ["station"] = id }, "n2", 7.5));
            return ClusterMerge.Stations(Of(Node("a", "b", "d", "f"), Node("e", "g", "ü")), stored, limit);
        }

        List<string> seen = [];
        for (var after = ""; after is not null;)
        {
            var page = Page(after, 2);
            page["station_count"]!.GetValue<decimal>().ShouldBe(7);
            seen.AddRange(
                page["stations"]!.AsArray()
                    .Select(line => $"{line!["station"]}{line["node"]}{(ClusterMerge.IsTrue(line["stale"]) ? line["age_seconds"] : "")}"));
            after = page["next"]?.ToString();
        }

        seen.ShouldBe(["an0", "bn0", "cn27.5", "dn0", "en1", "fn0", "gn1", "xn27.5", "ün1"]);
    }

    [Fact]
    public void Open_batches_come_first_by_age_and_are_followed_by_the_most_recently_ended_ones()
    {
        var batches = ClusterMerge.Batches(Of(
            """[{"batch_id":"b","open":true,"opened":5,"ended":null},{"batch_id":"c","open":false,"opened":null,"ended":null},{"batch_id":"d","open":false,"opened":1,"ended":20}]""",
            """[{"batch_id":"a","open":true,"opened":4,"ended":null},{"batch_id":"e","open":false,"opened":1,"ended":30}]"""), 4);
        batches.Select(line => (string)line!["batch_id"]!).ShouldBe(["a", "b", "c", "e"]);
    }

    [Fact]
    public void A_merged_item_keeps_unknown_fields_in_place_and_gains_only_its_node() =>
        ClusterMerge.Batches(Of("""[{"batch_id":"a","later":[1.50],"open":true}]"""), 1).ToJsonString()
            .ShouldBe("""[{"batch_id":"a","later":[1.50],"open":true,"node":"n0"}]""");

    private static ClusterResponses Of(params string[] responses) =>
        new([.. responses.Select((text, index) => new NodeResponse($"n{index}", 200, JsonNode.Parse(text)!))], Array.Empty<NodeRow>());
}
