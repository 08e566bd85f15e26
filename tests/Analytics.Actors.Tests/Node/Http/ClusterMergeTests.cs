using Analytics.Actors.Node.Http.Contract;
using Analytics.Actors.Node.Http.Peers;

namespace Analytics.Actors.Tests.Node.Http;

/// <summary>Tests how the responses of several nodes are merged into one response.</summary>
public class ClusterMergeTests
{
    [Fact]
    public void Counters_are_summed_including_names_that_only_one_node_has_and_fields_of_a_later_release()
    {
        var sum = ClusterMerge.Counters(Of<CountersView>(
            """{"since":"2025-02-02T00:00:00Z","uploads":{"A":2},"checkpoint_seconds":0.5,"answers":1,"later":1}""",
            """{"since":"2025-01-01T00:00:00Z","uploads":{"A":3,"B":1},"checkpoint_seconds":0.25,"later":4,"answers":2}"""));

        (sum.Since.Month, sum.CheckpointSeconds, sum.Answers, sum.UnknownFields!["later"].GetInt32()).ShouldBe((1, 0.75, 3, 5));
        ApiJson.Write(sum.Uploads).ShouldBe("""{"A":5,"B":1}""");
        sum.Nodes.ShouldBe(["n0", "n1"]);
    }

    [Fact]
    public void A_module_is_merged_into_one_entry_and_is_installed_only_if_all_nodes_have_it()
    {
        var modules = ClusterMerge.Modules(Of<List<ModuleView>>(
            """
            [{"module":"a","node":"n0","installed":true,"topics":["T"],"calls":{"result":1},"failing":[{"time":1}]},
             {"module":"b","node":"n0","installed":true,"calls":{"result":0},"failing":[]}]
            """,
            """[{"module":"a","node":"n1","installed":false,"problem":"no code","topics":["T"],"calls":{"result":2},"failing":[{"time":2}]}]"""));

        modules.Select(module => (module.Module, module.Installed, module.Calls["result"], string.Join(' ', module.Nodes!)))
            .ShouldBe([("a", false, 3, "n0 n1"), ("b", true, 0, "n0")]);
        modules[0].Topics.ShouldBe(["T"]);
        modules[0].Problems.ShouldBe(["n1: no code"]);
        modules[0].Failing.Select(call => call.Time).ShouldBe([2, 1]);
        modules.ShouldAllBe(module => module.Node == null && module.Problem == null);
    }

    [Fact]
    public void Scores_of_any_size_are_merged()
    {
        const string Module = """[{"module":"a","failing":[],"later":1e90,"scores":{"since":1,"count":1,"mae":1e90}}]""";

        ClusterMerge.Modules(Of<List<ModuleView>>(Module, Module)).ShouldHaveSingleItem().Scores!.Mae.ShouldBe(1e90);
    }

    [Fact]
    public void Steps_of_one_time_are_summed_except_for_the_longest_wait()
    {
        static StepView Step(long time, long waitedMs) => new(time, 1, 0, 0, 0, 0, waitedMs, waitedMs, 0, "n0");

        ClusterMerge.Activity([Step(30, 1), Step(15, 4), Step(15, 3)]).ShouldBe([new(15, 2, 0, 0, 0, 0, 7, 4, 0), Step(30, 1) with { Node = null }]);
    }

    [Fact]
    public void Stations_of_all_nodes_and_of_the_store_are_merged_into_pages()
    {
        StationsView Page(string after, int limit)
        {
            List<StationLineView> Lines(string node, params string[] ids) =>
                [.. ids.Where(id => string.CompareOrdinal(id, after) > 0).Select(id => new StationLineView(id, node, 0, 1, null, 0, false, true))];
            (string, StationsView) Node(string node, params string[] ids)
            {
                var rest = Lines(node, ids);
                return (node, new StationsView(ids.Length, [.. rest.Take(limit)], rest.Count > limit ? rest[limit - 1].Station : null));
            }

            return ClusterMerge.Stations(new([Node("n0", "a", "b", "d", "f"), Node("n1", "e", "g", "ü")], []), Lines("n2", "c", "x"), limit);
        }

        List<string> seen = [];
        for (var after = ""; after is not null;)
        {
            var page = Page(after, 2);
            page.StationCount.ShouldBe(7);
            seen.AddRange(page.Stations.Select(line => line.Station + line.Node));
            after = page.Next;
        }

        seen.ShouldBe(["an0", "bn0", "cn2", "dn0", "en1", "fn0", "gn1", "xn2", "ün1"]);
    }

    [Fact]
    public void Open_batches_come_first_by_age_and_are_followed_by_the_most_recently_ended_ones()
    {
        var responses = Of<List<BatchView>>(
            """[{"batch_id":"b","open":true,"opened":5},{"batch_id":"c","open":false},{"batch_id":"d","open":false,"opened":1,"ended":20}]""",
            """[{"batch_id":"a","open":true,"opened":4},{"batch_id":"e","open":false,"opened":1,"ended":30}]""");

        ClusterMerge.Batches(responses.Items(), 4).Select(batch => batch.BatchId).ShouldBe(["a", "b", "c", "e"]);
    }

    [Fact]
    public void A_merged_item_keeps_the_fields_of_a_later_release() =>
        ApiJson.Write(ClusterMerge.Batches(Of<List<BatchView>>("""[{"batch_id":"a","later":[1.50],"open":true}]""").Items(), 1))
            .ShouldEndWith(""","later":[1.50]}]""");

    private static ClusterResponses<T> Of<T>(params string[] responses) =>
        new([.. responses.Select((text, index) => ($"n{index}", ApiJson.Read<T>(text)))], []);
}
