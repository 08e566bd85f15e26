using System.Text.Json.Nodes;
using Analytics.Actors.Tests.Tidy;
using Analytics.Actors.Tests.Tool.Cli;

namespace Analytics.Actors.Tests.Charging.Reliability;

/// <summary>Runs <c>report</c> on the logs in <c>tests/inputs</c> that were rebuilt from public reports about real chargers.</summary>
[Trait("Tier", "Component")]
public sealed class UptimeCaseTests
{
    // No message shows the true figures of these cases.
    private static readonly Dictionary<string, string> NeededWarnings = new()
    {
        ["09-pings-instead-of-heartbeats"] = "heartbeat-interval",
        ["17-outage-within-long-interval"] = "heartbeat-interval",
        ["12-lines-wrapped-by-terminal"] = "wrapped-lines",
    };

    public static TheoryData<string, string> CasesIn(string folder)
    {
        TheoryData<string, string> cases = [];
        foreach (var path in Directory.GetDirectories(Repository.Input(folder)).Order()) cases.Add(folder, Path.GetFileName(path));
        return cases;
    }

    [Theory, MemberData(nameof(CasesIn), "uptime"), MemberData(nameof(CasesIn), "exports")]
    [Trait("Tier", "Gate")]
    public async Task A_log_gives_its_figures(string folder, string name)
    {
        var expected = JsonNode.Parse(await File.ReadAllTextAsync(Repository.Input(folder, name, "expected.json")))!;
        var options = (expected["options"]?.AsArray() ?? []).Select(option => (string)option!);
        var records = Repository.Input(folder, name, (string?)expected["records"] ?? "input.log");
        var run = await CommandRun.RunAsync(["report", "--json", "--records", records, .. options]);
        if (expected["refusal"] is { } refusal)
        {
            run.Code.ShouldBe(2, run.Error);
            run.Error.ShouldMatch((string)refusal!);
            return;
        }

        run.Code.ShouldBe(0, run.Error);
        var report = JsonNode.Parse(run.Output)!;

        if (NeededWarnings.TryGetValue(name, out var kind))
        {
            report["warnings"]!.AsArray().ShouldContain(warning => ((string)warning!).StartsWith(kind, StringComparison.Ordinal));
            return;
        }

        foreach (var (place, figures) in expected["guns"]!.AsObject())
        {
            var gun = report["guns"]!.AsArray().Single(known => place == $"{known!["station"]}/{known["gun"]}" || place == $"*/{known["gun"]}")!;
            foreach (var (key, due) in figures!.AsObject())
            {
                if (due is null) gun.AsObject().Single(figure => figure.Key == key).Value.ShouldBeNull($"{place} {key}");
                else Check($"{place} {key}", FigureOf(gun, key), due, ToleranceOf(key, gun));
            }
        }

        var outages = report["outages"]!.AsArray();
        if (expected["outages"] is { } count) Check("outages", outages.Count, count, 0);
        if (expected["errorCodes"] is JsonArray codes)
        {
            outages.SelectMany(outage => outage!["errorCodes"]!.AsArray()).Select(code => (string)code!).Distinct()
                .ShouldBe(codes.Select(code => (string)code!), ignoreOrder: true);
        }
    }

    private static double FigureOf(JsonNode gun, string key) => key switch
    {
        "up" => FigureOf(gun, "available") + FigureOf(gun, "occupied"),
        "down" => FigureOf(gun, "faulted") + FigureOf(gun, "unavailable") + FigureOf(gun, "offline"),
        _ => (double)(gun[key] ?? gun["minutes"]![key])!,
    };

    // Counts are exact, and minutes may be off by one.
    private static double ToleranceOf(string key, JsonNode gun) => key == "energyKwh" ? 0.05 : gun[key] is null ? 1 : 0;

    private static void Check(string what, double actual, JsonNode due, double tolerance)
    {
        var (low, high) = due is JsonArray range ? ((double)range[0]!, (double)range[1]!) : ((double)due - tolerance, (double)due + tolerance);
        actual.ShouldBeInRange(low, high, what);
    }
}
