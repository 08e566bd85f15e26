using System.Text.Json;

namespace Analytics.Actors.Integration.Support;

/// <summary>Runs the <c>demo</c> command as a process and checks its reports.</summary>
internal static class DemoReports
{
    /// <summary>
    /// This module has a result only for a call that sees a finished order, and its window keeps two seconds of orders. How many stations get a
    /// result therefore depends on the node's lag, and only a benchmark reports that share.
    /// </summary>
    public const string KeepsOnlyRecentOrders = "customer_mining";

    private static readonly TimeSpan EndLimit = TimeSpan.FromSeconds(300);

    public static Task<JsonElement> RunAsync(TestFolder folder, int exitCode, params string[] arguments) =>
        RunAsync(arguments.Contains("--data") ? AnalyticsProcess.Workshop : null, folder, exitCode, arguments);

    /// <param name="program">Null for the tested program.</param>
    public static async Task<JsonElement> RunAsync(string? program, TestFolder folder, int exitCode, params string[] arguments)
    {
        var file = folder.File("report.json");
        using var demo = AnalyticsProcess.Start(folder.Path, [], ["demo", "--report", file, .. arguments], program: program);
        (await demo.ExitAsync(EndLimit)).ShouldBe(exitCode, demo.State());
        return Read(file);
    }

    public static JsonElement Read(string file) => JsonDocument.Parse(File.ReadAllBytes(file)).RootElement;

    /// <param name="withoutResults">The modules that the data cannot feed. The verdict shows that they were called.</param>
    public static void CheckPassed(JsonElement report, params string[] withoutResults)
    {
        report.GetProperty("verdict").GetString().ShouldBe("passed");
        report.GetProperty("canary").GetString().ShouldBe("passed");
        report.GetProperty("records_in").GetInt64().ShouldBeGreaterThan(0);
        report.GetProperty("records_lost").GetInt64().ShouldBe(0);
        report.GetProperty("records_duplicated").GetInt64().ShouldBe(0);
        (report.GetProperty("records_applied").GetInt64() + report.GetProperty("records_rejected")
            .GetInt64()).ShouldBe(report.GetProperty("records_in").GetInt64());
        report.GetProperty("batches_completed").GetInt64().ShouldBeGreaterThan(0);
        report.GetProperty("uploads").GetInt64().ShouldBeGreaterThan(0);
        report.GetProperty("upload_faults").GetArrayLength().ShouldBe(0);
        foreach (var module in report.GetProperty("modules").EnumerateArray().Where(module => module.GetProperty("ready_stations").GetInt32() > 0))
        {
            var (name, share) = (module.GetProperty("module").GetString()!, module.GetProperty("called_share").GetDouble());
            if (withoutResults.Contains(name)) share.ShouldBe(0, name);
            else if (name == KeepsOnlyRecentOrders) share.ShouldBeGreaterThan(0, name);
            else share.ShouldBeGreaterThanOrEqualTo(0.95, name);
        }

        var deadLetters = report.GetProperty("dead_letter_differences");
        deadLetters.GetProperty("expected").GetInt64().ShouldBe(report.GetProperty("dead_letters").GetInt64());
        foreach (var difference in new[] { "missing", "unexpected", "repeated" }) deadLetters.GetProperty(difference).GetInt32().ShouldBe(0, difference);
    }

    /// <summary>Checks the report of 200 simulated stations that have sent at least 20 bad records.</summary>
    public static void CheckSimulatedFleet(JsonElement report)
    {
        report.GetProperty("stations").GetInt32().ShouldBeGreaterThan(180);

        // The stations send bad records on purpose, and each bad record must become a dead letter.
        report.GetProperty("bad_records").EnumerateObject().Count(kind => kind.Value.GetInt64() > 0).ShouldBeGreaterThanOrEqualTo(8);
        report.GetProperty("bad_records").EnumerateObject().Sum(kind => kind.Value.GetInt64()).ShouldBeGreaterThanOrEqualTo(20);
        report.GetProperty("dead_letters").GetInt64().ShouldBeGreaterThanOrEqualTo(20);
        new[] { "load_prediction", "evaluation_model", "station_guidance" }.ShouldBeSubsetOf(Modules(report));
    }

    /// <summary>Checks the report of a replay of the published Melbourne data.</summary>
    public static void CheckRealData(JsonElement report)
    {
        // The data names no guns and no hosts.
        CheckPassed(report, "SOH_model");
        report.GetProperty("stations").GetInt32().ShouldBe(37);
        new[] { "load_prediction", "evaluation_model" }.ShouldBeSubsetOf(Modules(report));
    }

    // Returns the modules for which at least one station had all required input.
    private static List<string> Modules(JsonElement report) =>
        [.. report.GetProperty("modules").EnumerateArray().Where(module => module.GetProperty("ready_stations").GetInt32() > 0)
            .Select(module => module.GetProperty("module").GetString()!)];
}
