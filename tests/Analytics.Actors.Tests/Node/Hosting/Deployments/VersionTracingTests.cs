using Analytics.Actors.Tests.Node.Hosting.Rehearsals;
using Analytics.Actors.Tests.Tool.Cli;

namespace Analytics.Actors.Tests.Node.Hosting.Deployments;

[Trait("Tier", "Gate")]
public sealed class VersionTracingTests(Browser browser) : IClassFixture<Browser>
{
    [BrowserFact]
    public async Task The_list_counts_only_the_current_version_and_the_dashboard_marks_deployments()
    {
        await using var project = new ForecastProject();
        project.WriteForecast($"time.sleep(0.1); {ForecastProject.NeedsCelsius}");
        await project.StartAsync(deploys: false);
        async Task<string[]> RowAsync(string module) => (await CommandRun.AtAsync(project.Node, "modules", "list")).Row(module);
        (await RowAsync("forecast"))[^5].ShouldNotBe("0");
        project.WriteForecast("pass");
        await project.DeployAsync(0, "--strict");
        (await RowAsync("forecast"))[^5..].ShouldBe(["0", "0", "0", "0", "-"]);
        await project.SendAsync();
        await project.UploadsAsync("plan", 2);
        (await RowAsync("forecast"))[^6..^4].ShouldBe(["10", "0"]);
        (await RowAsync("plan"))[^6..^4].ShouldBe(["18", "0"]);

        await using var overview = await browser.OpenAsync(project.Node.Server.Address!, "overview", 1_400, "light");
        await overview.WaitAsync("document.querySelectorAll('.plot .deployment[title^=\"Version 2: \"]').length === 4");
        overview.Errors.ShouldBeEmpty();
        await using var module = await browser.OpenAsync(project.Node.Server.Address!, "module/forecast", 1_400, "light");
        await module.WaitForTextAsync("before version 2 was deployed");
    }

    [Theory]
    [InlineData("""{ "handler": "python:send:f" }""", "--with-handler")]
    [InlineData("""{ "kind": "none" }""")]
    public async Task Live_and_recomputed_uploads_single_results_and_payloads_have_version_headers(string batch, params string[] options)
    {
        await using var project = new ForecastProject(ForecastProject.Pipeline.Replace("\"dependsOn\"", $"\"batch\": {batch}, \"dependsOn\""));
        project.Write("modules/send.py", "def f(batch_id, results): return {'version': 'mine'}");
        await project.StartAsync();
        var run = await project.Cluster.RunAsync(["recompute", "--module", "plan", "--since", "1h", "--deployed", "--publish", "--yes", .. options]);
        run.Output.ShouldContain("Published", customMessage: run.Error);
        (await project.Cluster.RunAsync("results", "plan", "--recomputed", "--json")).Output.ShouldStartWith("{");
        foreach (var module in (string[])["forecast", "plan"])
        {
            (await project.Cluster.OutputsAsync(module)).Select(output => (output.Header("aa-version"), output.Header("aa-pipeline-version"))).Distinct()
                .ShouldBe([(project.Node.Host.Context.Modules.VersionOf(module)!.Split('+')[0], "2")]);
        }
    }
}
