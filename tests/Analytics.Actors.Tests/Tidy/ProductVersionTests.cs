using System.Diagnostics;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using System.Xml.Linq;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Tests.Node.Http;
using Analytics.Actors.Tool.Cli;
using Analytics.Actors.Tool.Terminal;

namespace Analytics.Actors.Tests.Tidy;

/// <summary>Checks that the program, the API, the packages and the deployment files give the version of Directory.Build.props.</summary>
[Trait("Tier", "Component")]
public sealed class ProductVersionTests : IDisposable
{
    private static readonly string Expected =
        XDocument.Load(Path.Combine(Repository.Root, "Directory.Build.props")).Descendants("Version").Single().Value;

    private readonly DirectoryInfo folder = Directory.CreateTempSubdirectory("version-");

    [Fact]
    public void The_version_has_a_form_that_NuGet_and_pip_share() => Expected.ShouldMatch(@"^\d+\.\d+\.\d+$");

    [Fact]
    public async Task The_program_prints_the_version()
    {
        using var process = Process.Start(SelfLauncher.With("--version"))!;
        var output = await process.StandardOutput.ReadToEndAsync();
        await process.WaitForExitAsync();
        output.Trim().ShouldBe(Expected);
        WorkshopTool.InstallCommand.ShouldEndWith($"--version {Expected}");
    }

    [Fact]
    public async Task The_API_returns_the_version()
    {
        using var broker = LiveNode.StartBroker(LiveNode.Meters);
        await using var node = new LiveNode(broker, folder.FullName, LiveNode.Meters, TestModule.Summary("m"));
        await node.StartAsync();
        await node.WaitReadyAsync();

        // The dashboard shows the version from this route.
        (await node.GetAsync("/health")).Body["version"]!.ToString().ShouldBe(Expected);
        await node.WaitUntilAsync("the node is listed", async () => (await node.ReadAsync("/api/v1/nodes")).AsArray().Count == 1);
        (await node.ReadAsync("/api/v1/nodes"))[0]!["version"]!.ToString().ShouldBe(Expected);
    }

    // The manifest lists the package version of each project. The wheel takes its version from the same file.
    [Fact]
    public void The_packages_have_the_version()
    {
        var manifest = JsonNode.Parse(File.ReadAllText(Path.Combine(AppContext.BaseDirectory, "Analytics.Actors.Workshop.deps.json")))!;
        manifest["libraries"]!.AsObject().Where(library => library.Value!["type"]!.ToString() == "project")
            .Select(library => library.Key.Split('/')[1]).Distinct().ShouldBe([Expected]);
    }

    [Theory]
    [InlineData("src/python/analytics_actors/__init__.py", "__version__ = \"(.*)\"")]
    [InlineData("deploy/kubernetes/production/kustomization.yaml", @"newTag: (\S+)")]
    [InlineData("docs/deployment.md", @"/analytics-actors:(\S+)")]
    [InlineData("docs/upgrade.md", @"upgrade to version (\d+\.\d+\.\d+)")]
    public void A_file_that_repeats_the_version_is_up_to_date(string file, string pattern) =>
        Regex.Matches(File.ReadAllText(Path.Combine(Repository.Root, file)), pattern).Select(match => match.Groups[1].Value).Distinct()
            .ShouldBe([Expected]);

    [Fact]
    public void Modules_bind_to_the_same_assembly_version_in_every_release() =>
        typeof(IModule).Assembly.GetName().Version.ShouldBe(new Version(0, 1, 0, 0));

    public void Dispose() => folder.Delete(recursive: true);
}
