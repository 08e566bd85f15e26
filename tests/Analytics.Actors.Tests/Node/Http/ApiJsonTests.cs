using Analytics.Actors.Node.Http.Contract;

namespace Analytics.Actors.Tests.Node.Http;

/// <summary>Tests the rules by which the API's records become JSON.</summary>
public sealed class ApiJsonTests
{
    [Fact]
    public void Null_is_written_unless_the_field_is_optional() =>
        ApiJson.Write(new StationLineView("Süd", "n", 1, 2, null, 0, false, true))
            .ShouldBe("""{"station":"Süd","node":"n","shard":1,"topics":2,"newest":null,"calls_owed":0,"paused":false,"in_memory":true}""");

    [Fact]
    public void Optional_fields_are_written_once_they_have_a_value() =>
        ApiJson.Write(new StationLineView("S", "n", 1, 2, 3, 0, false, false, DeadLetters: 4) { Stale = true, AgeSeconds = 7.5 })
            .ShouldEndWith(""","dead_letters":4,"stale":true,"age_seconds":7.5}""");

    [Fact]
    public void A_computed_field_is_not_repeated_after_reading()
    {
        var json = ApiJson.Write(new OutageView("m", "suspended", 0, ["n"], "Down.", 1, 2, 0));

        json.ShouldContain("\"text\":\"Module m is suspended");
        json.ShouldNotContain("is_suspended");
        ApiJson.Write(ApiJson.Read<OutageView>(json)).ShouldBe(json);
    }

    [Fact]
    public void A_past_result_keeps_every_byte()
    {
        const string Result = """{"kw":1.50,"big":12345678901234567890123,"name":"\u00fc"}""";

        ApiJson.Write(ApiJson.Read<PastResultView>($$"""{"result":{{Result}} }""")).ShouldContain(Result);
    }

    [Fact]
    public void The_values_of_a_query_are_escaped_and_null_is_left_out() =>
        ApiRoutes.Stations.Show.With("id", "a&b=c #+/").With("module", null).ForNode().Target
            .ShouldBe("/api/v1/station?id=a%26b%3Dc%20%23%2B%2F&scope=node");
}
