using Analytics.Actors.Node.Http;
using Analytics.Actors.Node.Http.Fleet;
using Analytics.Actors.Node.Http.Monitoring;

namespace Analytics.Actors.Tests.Node.Http;

/// <summary>Pins the JSON of the fields and items that an idle node does not report.</summary>
public sealed class ProgressViewTests
{
    [Fact]
    public void A_shard_keeps_its_null_fields_and_ends_with_its_optional_lists() => ShouldBeWrittenAs(
        new ShardView(
            3, "loading", null, null, null, null, 7, null, null, null, null, null, null, null, null, null, [new SilentSourceView("frames", 1)],
            [new WaitView(["A"], [3], "input", 2, null, ["A[0]"], [], null)], [new SourceFreshness("frames", 4, 5, 6, true)]),
        """
        {"shard":3,"phase":"loading","epoch":null,"checkpoint":null,"stations":null,"stations_in_memory":null,"lag":7,"waiting_records":null,
        "batches":null,"outbox":null,"outbox_bytes":null,"running_calls":null,"full":null,"missing_records":null,"repeated_parts":null,
        "late_answers":null,"silent_sources":[{"topic":"frames","since":1}],
        "waits":[{"topics":["A"],"shards":[3],"reason":"input","since":2,"clock":null,"awaited":["A[0]"],"stalled":[],"module":null}],
        "ocpp_sources":[{"topic":"frames","lag":4,"delay_ms":5,"newest":6,"replaying":true}]}
        """);

    [Fact]
    public void A_handler_call_ends_with_its_state() => ShouldBeWrittenAs(
        new BatchView("T:0:1", "m.handler", 2, true, 4, 3, 5, null, null, null, 1, [], "retry"),
        """
        {"batch_id":"T:0:1","module":"m.handler","shard":2,"open":true,"expected":4,"answered":3,"opened":5,"deadline":null,"ended":null,
        "retained_until":null,"revision":1,"waits_for":[],"handler":"retry"}
        """);

    [Fact]
    public void Items_from_the_database_omit_the_fields_that_only_their_node_knows()
    {
        ShouldBeWrittenAs(new StoredShardView(1, "unknown", 2), """{"shard":1,"phase":"unknown","epoch":2}""");
        ShouldBeWrittenAs(new StoredSourceView("T", 1, 9, null, null, 2, new GapView(null, 4, "set", "then"), null), """
            {"topic":"T","partition":1,"position":9,"end":null,"lag":null,"incarnation":2,"gap":{"from":null,"to":4,"reason":"set","at":"then"},"stopped":null}
            """);
    }

    private static void ShouldBeWrittenAs<T>(T record, string json) => ApiJson.ToObject(record)!.ToJsonString().ShouldBe(json.ReplaceLineEndings(""));
}
