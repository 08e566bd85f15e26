namespace Analytics.Actors.Tests.Engine.Stations;

/// <summary>Tests station events that carry items for several kinds of window.</summary>
public class SharedEventTests
{
    private const string Orders = """
        "ORDERS": { "source": "raw", "transform": "value.order", "mode": "second", "window": 2, "shape": { "kind": "orders", "member": "orders" } }
        """;
    private const string Meters = """ "METERS": { "source": "raw", "transform": "value.meter", "mode": "append", "window": 1, "fields": ["power"] } """;
    private const string Prices = """ "PRICES": { "source": "raw", "transform": "value.price", "mode": "append", "window": 1, "fields": ["price"] } """;

    [Theory]
    [InlineData("S1")]
    [InlineData("S2")]
    public void Only_the_batches_of_the_order_modules_wait_for_the_second(string meterStation)
    {
        var node = new CoreNode($$"""
            { "topics": { {{Orders}}, {{Meters}} }, "modules": { "orders": { "topics": ["ORDERS"] }, "meters": { "topics": ["METERS"] } } }
            """);
        node.Produce("raw", $$$"""{"order":{"stationId":"S1"},"meter":{"stationId":"{{{meterStation}}}","power":7}}""");
        node.Uploads("meters").Count.ShouldBe(1);
        node.Uploads("orders").ShouldBeEmpty();

        node.Advance(1_000);
        node.Uploads("orders").Count.ShouldBe(1);
        node.Calls.Select(call => $"{call.Module} {call.Station}").ShouldBe([$"meters {meterStation}", "orders S1"]);
    }

    [Theory]
    [InlineData(Meters + "," + Prices)]
    [InlineData(Prices + "," + Meters)]
    public void A_closing_span_sees_all_items_of_the_record_in_any_order_of_the_declarations(string topics)
    {
        var node = new CoreNode($$"""
            { "topics": { {{topics}} },
              "modules": { "m": { "topics": ["METERS", "PRICES"], "trigger": { "window": "1min", "event": ["METERS"], "lateness": "0s" } } } }
            """);
        foreach (var price in new[] { 1, 2 })
        {
            var record = $$$"""{"meter":{"stationId":"S1","power":7},"price":{"stationId":"S1","price":{{{price}}}}}""";
            node.Produce("raw", record, timestampMs: node.NowMs - 120_000 + price * 60_000);
        }

        node.Calls.ShouldHaveSingleItem().Input["price"]!.GetValue<int>().ShouldBe(2);
    }
}
