using Analytics.Actors.Core.Modules;
using Analytics.Actors.Modules.Workers;
using Analytics.Actors.Tests.Engine;
using static Analytics.Actors.Tests.Engine.SmallPipelines;

namespace Analytics.Actors.Tests.Modules.Workers;

/// <summary>Tests the order in which a module's queue passes the calls of all shards to the workers.</summary>
public class CallOrderTests
{
    private readonly CoreNode node = new CoreNode(
        With(""" "m": { "topics": ["METERS", "PARAMS"], "requires": "any" } """), new CoreNodeOptions { Shards = 4 }).Hold("m");

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public void The_calls_of_one_record_run_together_and_older_records_first(int stepMs)
    {
        foreach (var (index, site) in "ABCD".Index()) Produce(Meters, site, 6, 100 - (index * stepMs), index % 2);
        Sites().ShouldBe("AAAAAABBBBBBCCCCCCDDDDDD");
    }

    [Theory]
    [InlineData(Params, 60_000)]
    [InlineData(Meters, 300_000)]
    public void Live_calls_take_turns_with_a_backlog(string topic, long ageMs)
    {
        Produce(Meters, 'B', 20, ageMs);
        Produce(topic, 'L', 2, 0);
        Sites().LastIndexOf('L').ShouldBeInRange(2, 3);
    }

    [Fact]
    public void A_record_from_a_fast_clock_does_not_wait_for_later_records()
    {
        Produce(Meters, 'F', 3, -600_000);
        node.Advance(10);
        Produce(Meters, 'L', 3, 0);
        Sites().ShouldBe("FFFLLL");
    }

    [Fact]
    public void Returned_and_remaining_calls_keep_their_order()
    {
        Produce(Meters, 'A', 6, 0);
        var (queue, calls) = (new CallQueue<QueuedCall>(), node.Calls.ConvertAll(seen => new QueuedCall(seen.Call)));
        calls[..5].ForEach(queue.Add);
        var (first, second) = (queue.Take()!, queue.Take()!);
        queue.Add(second);
        queue.Peek().ShouldBe(second);
        queue.RemoveAll(calls[3].Equals).ShouldBe([calls[3]]);
        queue.Add(calls[5]);
        queue.Add(first);
        calls.ConvertAll(_ => calls.IndexOf(queue.Take()!)).ShouldBe([0, 1, 2, 4, 5, -1]);
    }

    private void Produce(string topic, char site, int stations, long ageMs, int partition = 0) => node.Produce(
        topic, Values(1, [.. Enumerable.Range(0, stations).Select(number => $"{site}{number}")]).Replace("\"value", "\"capacity\":1,\"value", StringComparison.Ordinal),
        partition, node.NowMs - ageMs);

    // Each shard passes on all its calls at once.
    private string Sites()
    {
        var queue = new CallQueue<ScheduledCall>();
        foreach (var seen in node.Calls.OrderBy(seen => seen.Call.Id.Shard)) queue.Add(new ScheduledCall(seen.Call, (_, _) => { }));
        return string.Concat(node.Calls.Select(_ => queue.Take()!.Call.Input.Station[0]));
    }
}
