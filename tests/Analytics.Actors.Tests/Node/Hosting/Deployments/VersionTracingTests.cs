using Analytics.Actors.Tests.Node.Hosting.Rehearsals;

namespace Analytics.Actors.Tests.Node.Hosting.Deployments;

[Trait("Tier", "Gate")]
public sealed class VersionTracingTests
{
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
        foreach (var module in (string[])["forecast", "plan"])
        {
            (await project.Cluster.OutputsAsync(module)).Select(output => (output.Header("aa-version"), output.Header("aa-pipeline-version"))).Distinct()
                .ShouldBe([(project.Node.Host.Context.Modules.VersionOf(module)!.Split('+')[0], "2")]);
        }
    }
}
