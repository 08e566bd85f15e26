using System.Text.Json.Nodes;
using Analytics.Actors.Tests.Tidy;

namespace Analytics.Actors.Tests.Tool.RecordFiles.Logs;

/// <summary>Runs the declarations of the page "Connect your backend" on sample records.</summary>
public sealed class BackendPageTests : IDisposable
{
    private static readonly string Page = File.ReadAllText(Path.Combine(Repository.Root, "docs", "backends.md"));

    private readonly LogFiles files = new();

    public static TheoryData<string, string> OcppDeclarations => new()
    {
        { "CitrineOS", "19-citrineos-envelope" }, { "Logs", "16-log-files" }, { "Logs", "23-log-lines-from-a-shipper" },
        { "MaEVe", "20-maeve-envelope" }, { "EMQX OCPP gateway", "15-emqx-rule-envelope" }, { "AWS OCPP gateway", "22-aws-gateway" },
    };

    public void Dispose() => files.Dispose();

    [Theory, MemberData(nameof(OcppDeclarations))]
    public void A_declaration_gives_the_energy_and_the_sessions(string heading, string sample) =>
        new ChargingDay(ChargingDay.Views, ChargingDay.Input(sample), Declaration(heading)).ShouldBeTheSampleMorning();

    [Fact]
    public void The_payloads_of_EMQX_have_their_own_format() => new ChargingDay(
        ChargingDay.Views, ChargingDay.Input("21-emqx-gateway-message"),
        Declaration("EMQX OCPP gateway").Replace("emqx", "emqx-payload", StringComparison.Ordinal)).ShouldBeTheSampleMorning();

    // The logs have two samples, and the CDRs have their own test.
    [Fact]
    public void Every_declaration_of_the_page_has_a_sample() => Page.Split("```jsonc").Skip(1).Count().ShouldBe(OcppDeclarations.Count);

    [Fact]
    public void The_fields_of_CitrineOS_need_no_underscore()
    {
        var records = File.ReadLines(ChargingDay.Input("19-citrineos-envelope")).Select(line => line.Replace("\"_", "\"", StringComparison.Ordinal));
        new ChargingDay(ChargingDay.Views, files.Write("plain.jsonl", records), Declaration("CitrineOS")).ShouldBeTheSampleMorning();
    }

    [Fact]
    public void Current_CitrineOS_names_the_charger_by_its_connection()
    {
        var records = File.ReadLines(ChargingDay.Input("19-citrineos-envelope"))
            .Select(line => line.Replace("\"stationId\"", "\"ocppConnectionName\"", StringComparison.Ordinal)).ToList();
        records[0].ShouldContain("ocppConnectionName");
        new ChargingDay(ChargingDay.Views, files.Write("current.jsonl", records), Declaration("CitrineOS")).ShouldBeTheSampleMorning();
    }

    [Fact]
    public void Cdrs_count_once_by_their_periods_or_else_by_their_total()
    {
        var records = File.ReadLines(ChargingDay.Input("24-ocpi-cdrs")).Select(line => JsonNode.Parse(line)!).ToList();
        records.Add(records[1].DeepClone());
        records.Add(records[1].DeepClone());
        records[3]["value"]!["credit"] = true;
        records[3]["value"]!["cdr_location"]!["id"] = "credited";
        records.Add(records[1].DeepClone());
        records[4]["value"]!["cdr_location"]!["id"] = "LOC2";
        records[4]["value"]!["charging_periods"]![0]!["dimensions"]!.AsArray().RemoveAt(0);
        foreach (var record in records) record["topic"] = "ocpi-cdrs";
        var day = new ChargingDay(Declaration("OCPI CDRs"), files.Write("cdrs.jsonl", records.Select(record => record.ToJsonString())));
        day.Hours.ShouldBe(["LOC1 08:00 4", "LOC1 09:00 4.5", "LOC1 10:00 2", "LOC1 11:00 4", "LOC2 11:00 4"]);
        day.Problems.ShouldBeEmpty();
    }

    private static string Declaration(string heading) =>
        Page.Split("\n## ").Single(section => section.StartsWith($"{heading}\n", StringComparison.Ordinal)).Split("```jsonc")[1].Split("```")[0];
}
