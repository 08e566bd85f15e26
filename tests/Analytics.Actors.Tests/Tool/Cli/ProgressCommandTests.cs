using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;

namespace Analytics.Actors.Tests.Tool.Cli;

/// <summary>Tests the commands shards, batches and sources with responses that lack fields or have the fields of a later release.</summary>
[Trait("Tier", "Component")]
public sealed class ProgressCommandTests
{
    [Theory]
    [InlineData("shards", """[{"shard":0,"later":{"a":[1.50]},"phase":"running","epoch":2,"missing_records":1200,"node":"n"}]""",
        "0 n running 2 - - - - - - - - 1200 records missing")]
    [InlineData("shards", """[{"shard":0,"phase":"unknown","epoch":2,"node":"n","stale":true,"age_seconds":2.5}]""",
        "0 n unknown 2 - - - - - - - - as of 2.5s ago")]
    [InlineData("batches", """[{"batch_id":"b","later":1,"module":"m","shard":1,"open":false,"expected":0,"answered":3,"revision":0,"waits_for":["S"]}]""",
        "b m - 1 not announced 3 0 - - 0 S")]
    [InlineData("sources", """[{"topic":"T","later":null,"partition":1,"position":9,"warm":1200,"waits":[{"reason":"later"}],"node":"n"}]""",
        "T 1 n 9 - - - - - warming: 1,200 records left")]
    [InlineData("sources", """[{"topic":"T","partition":1,"position":9,"end":null,"node":null,"stale":true,"age_seconds":null}]""",
        "T 1 - 9 - - - - - from the database")]
    public async Task Unknown_fields_are_passed_on_and_missing_fields_show_no_value(string command, string response, string row)
    {
        var builder = WebApplication.CreateEmptyBuilder(new());
        builder.WebHost.UseKestrelCore().UseUrls("http://127.0.0.1:0");
        await using var node = builder.Build();
        node.Run(context => context.Response.WriteAsync(response));
        await node.StartAsync();

        var table = await CommandRun.RunAsync(command, "--address", node.Urls.Single());
        var json = await CommandRun.RunAsync(command, "--json", "--address", node.Urls.Single());

        table.Lines.Skip(1).ShouldHaveSingleItem(table.Error).Split(' ', StringSplitOptions.RemoveEmptyEntries).ShouldBe(row.Split(' '));
        json.Lines.ShouldBe([response]);
    }
}
