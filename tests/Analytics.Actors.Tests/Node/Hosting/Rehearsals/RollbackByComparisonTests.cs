using Analytics.Actors.Tests.Tool.Cli;
using static Analytics.Actors.Tests.Node.Hosting.Rehearsals.ForecastProject;

namespace Analytics.Actors.Tests.Node.Hosting.Rehearsals;

[Trait("Tier", "Gate")]
public sealed class RollbackByComparisonTests : IAsyncLifetime
{
    private readonly ForecastProject project = new();

    public Task InitializeAsync() => project.StartAsync();

    public async Task DisposeAsync() => await project.DisposeAsync();

    [Theory]
    [InlineData(NeedsCelsius, "forecast")]
    [InlineData(Renames, "plan")]
    public async Task Partial_failures_and_broken_dependents_are_rolled_back_and_the_event_restores_the_results(string line, string failing)
    {
        project.WriteForecast(line);
        var deploying = CommandRun.AtAsync(project.Node, "modules", "deploy", project.Cluster.PathOf("pipeline.json"), "--no-rehearsal", "--wait", "3600");
        await project.Node.WaitUntilAsync("version 3", async () => await project.VersionAsync() == 3);
        await project.SwitchedAsync();
        await project.SendAsync();
        var watched = await deploying.EventuallyAsync();
        (watched.Code, watched.Output.Contains("modules skip plan", StringComparison.Ordinal)).ShouldBe((1, failing == "plan"), watched.Output);
        await project.Node.Log.WaitFor("ModuleRolledBack");
        await project.SwitchedAsync();
        var notice = project.Node.Host.Pipeline.Deployment.Notices.ShouldHaveSingleItem().Text;
        notice.ShouldStartWith($"Module forecast was rolled back to the code of version 2, because the code of version 3 makes {failing} fail");

        // The project's folder still has the bad code.
        foreach (var command in notice.Split("run: ")[1].Split("; "))
        {
            var run = await project.Cluster.RunAsync([.. command.Split(' ')[1..], "--yes"]);
            (run.Code, run.Error.Contains("Warning", StringComparison.Ordinal)).ShouldBe((0, false), run.Error);
        }

        foreach (var module in (string[])["forecast", "plan"])
        {
            var uploads = await project.UploadsAsync(module, 2);
            $"{uploads.Single(upload => $"{upload["batch_id"]} {upload["recomputed"]}" == "LOAD:0:1 true")["stations"]}".ShouldBe($"{uploads[0]["stations"]}");
        }

        (await CommandRun.AtAsync(project.Node, "modules", "download", "--out", project.Cluster.PathOf("good"))).Output.ShouldContain("modules: forecast\n");
        (await File.ReadAllTextAsync(project.Cluster.PathOf("good/modules/forecast.py"))).ShouldNotContain(line);
    }

    [Theory]
    [InlineData("state['last'] = 'text'", "makes forecast fail")]
    [InlineData("is_rehearsal() or typo()", "has not worked, and forecast is suspended: NameError")]
    [Trait("Suite", "scenarios")]
    public async Task Code_that_corrupts_its_state_or_fails_only_outside_a_rehearsal_is_rolled_back(string line, string cause)
    {
        project.WriteForecast(line);
        await project.DeployAsync(0, "--no-rehearsal");
        await project.SendAsync();
        await project.SendAsync();
        await project.Node.Log.WaitFor("ModuleRolledBack");
        project.Node.Log.Of("ModuleRolledBack").ShouldHaveSingleItem().ShouldContain(cause);
    }

    [Fact]
    public async Task The_earlier_outage_of_a_dependent_that_is_not_rehearsed_rolls_nothing_back()
    {
        project.Write("pipeline.json", Pipeline.Replace("\"dependsOn\"", "\"rehearse\": false, \"dependsOn\""));
        project.Write("modules/plan.py", "def f(station_id, data): return {'limit': 1 / data['kw']}");
        await project.DeployAsync(0, "--no-rehearsal");
        await project.SendAsync(load: "0");
        await project.UploadsAsync("plan", 2);
        await project.SendAsync(load: "0");
        var running = project.Node.Host.Running!;
        await project.Node.WaitUntilAsync("the outage", () => Task.FromResult(running.Calls!.Outages is [{ IsSuspended: true, ForMs: > 4_000 }]));
        project.WriteForecast("result['model'] = 2");
        await project.DeployAsync(0, "--no-rehearsal");
        var before = running.Admin.Deployments.Rollback.Comparisons;
        await project.Node.WaitUntilAsync("a review", () => Task.FromResult(running.Admin.Deployments.Rollback.Comparisons > before));
        (await project.VersionAsync()).ShouldBe(4);
    }

    [Fact]
    public async Task A_record_that_fails_with_both_versions_rolls_nothing_back()
    {
        project.WriteForecast("result['model'] = 2");
        await project.DeployAsync(0, "--strict");
        await project.SendAsync(load: "\"text\"");
        await project.Node.WaitUntilAsync("two comparisons", () => Task.FromResult(project.Node.Host.Running!.Admin.Deployments.Rollback.Comparisons >= 2));
        (await project.VersionAsync()).ShouldBe(3);
    }

    [Fact]
    public async Task Accepted_failures_do_not_count_but_other_errors_do()
    {
        project.WriteForecast($"{NeedsCelsius}; assert data['load'] < 99 or station_id != 'S3'");
        (await project.DeployAsync(0, "--accept-failures", "--strict")).ShouldContain("NEW FAILURE");
        await project.SendAsync();
        await project.UploadsAsync("plan", 2);
        await project.Node.WaitUntilAsync("a review", async () =>
            (await project.Node.Host.Context.Dependencies.Store.ReadTrialsAsync(default)).Exists(trial => trial is { Version: 3, HasWorked: true }));
        project.Node.Host.Running!.Admin.Deployments.Rollback.IsComparing.ShouldBeFalse();

        // The next record replaces the input that has failed.
        await project.SendAsync(load: "99");
        await project.SendAsync();
        await project.Node.Log.WaitFor("ModuleRolledBack");
        project.Node.Log.Of("ModuleRolledBack").ShouldHaveSingleItem().ShouldContain("S3: AssertionError");
    }
}
