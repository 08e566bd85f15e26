using System.Diagnostics;
using Analytics.Actors.Integration.Support;
using Analytics.Actors.Tests;

namespace Analytics.Actors.Integration.Soak;

/// <summary>The pipeline and the code that a soak test deploys: a Python module that fails for some stations, and a C# module that depends on it.</summary>
internal sealed class SoakProject : IDisposable
{
    public const string EmptyPipeline = $$"""{ {{Topics}}, "modules": {} }""";

    // A rehearsal takes up to a minute.
    private const int RehearsedEvery = 4;

    private const string Topics = """
        "topics": { "FEED": { "envelope": "list", "fields": [{ "from": "n", "type": "number" }], "window": 24, "pad": true, "start": "earliest" } }
        """;

    private const string Pipeline = $$"""
        {
          {{Topics}},
          "modules": {
            "evaluation_model": { "topics": ["FEED"], "code": "python:model:f", "retries": 1, "history": "1min" },
            "station_guidance": { "dependsOn": ["evaluation_model"], "code": "csharp:Guidance.dll#Guidance" }
          }
        }
        """;

    private readonly TestFolder folder = new();

    public static async Task<SoakProject> CreateAsync()
    {
        var project = new SoakProject();
        await project.WriteAsync("pipeline.json", Pipeline);
        await project.WriteAsync("source/Guidance.csproj", """
            <Project Sdk="Microsoft.NET.Sdk"><PropertyGroup><TargetFramework>net11.0</TargetFramework></PropertyGroup></Project>
            """);
        await project.WriteAsync("source/Guidance.cs", """
            public sealed record Input(double Calls);
            public sealed record Advice(double Twice);
            public sealed class Guidance
            {
                // This makes an assembly that stays loaded visible in the node's memory.
                private static readonly byte[] Model = System.Security.Cryptography.RandomNumberGenerator.GetBytes(4_000_000);

                public Advice Call(Input input) => new(2 * input.Calls + (Model.Length % 2));
            }
            """);
        string[] arguments = ["build", project.folder.File("source"), "-o", project.folder.File("modules"), "--disable-build-servers"];
        using var build = Process.Start(new ProcessStartInfo("dotnet", arguments) { RedirectStandardOutput = true })!;
        var log = await build.StandardOutput.ReadToEndAsync();
        await build.WaitForExitAsync();
        build.ExitCode.ShouldBe(0, log);
        return project;
    }

    /// <summary>Deploys a new version, which restarts both modules.</summary>
    public async Task DeployAsync(Cluster.ClusterNode through, int version)
    {
        await WriteAsync("modules/model.py", $$"""
            def f(station_id, data, state):
                if int(station_id[1:]) % 20 == 0:
                    raise ValueError(f"no model for {station_id} at {data['n'][-1]}")
                state["calls"] = state.get("calls", 0) + 1
                return {"calls": state["calls"], "version": {{version}}}
            """);
        string[] options = version % RehearsedEvery == 0 ? ["--yes"] : ["--no-rehearsal"];
        using var command = AnalyticsProcess.Start(folder.Path, ["modules", "deploy", "--wait", "0", "--address", $"{await through.ApiAsync()}", .. options]);
        await command.ExitAsync(Waiting.Timeout);
        command.Output.ShouldContain("Loaded on 3 of 3 nodes", customMessage: command.State());
    }

    public void Dispose() => folder.Dispose();

    private Task WriteAsync(string name, string text)
    {
        Directory.CreateDirectory(Path.GetDirectoryName(folder.File(name))!);
        return File.WriteAllTextAsync(folder.File(name), text);
    }
}
