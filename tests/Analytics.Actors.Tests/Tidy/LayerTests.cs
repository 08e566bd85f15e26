using System.Text.RegularExpressions;
using Analytics.Actors.Charging;
using Analytics.Actors.Core.Windows;
using Analytics.Actors.Core.Windows.Devices;
using Analytics.Actors.Engine.Shards;
using Analytics.Actors.Kafka;
using Analytics.Actors.Modules.Pool;
using Analytics.Actors.Node.Hosting;
using Analytics.Actors.Storage.Sqlite;
using Analytics.Actors.Tool.Cli;
using Analytics.Actors.Workshop.Bench;
using ArchUnitNET.Fluent.Slices;
using ArchUnitNET.Loader;

namespace Analytics.Actors.Tests.Tidy;

/// <summary>
/// Checks that the folders of a project form layers. A record passes from one layer down to the next, and no layer uses a layer above it. A developer
/// can therefore read and change a layer knowing only the layers below.
/// </summary>
public partial class LayerTests
{
    [Theory]
    [InlineData(typeof(TopicWindow))]
    [InlineData(typeof(Shard))]
    [InlineData(typeof(OcppProtocol))]
    [InlineData(typeof(DataConsumer))]
    [InlineData(typeof(SqliteCheckpointStore))]
    [InlineData(typeof(ModulePool))]
    [InlineData(typeof(NodeHost))]
    [InlineData(typeof(CommandRoot))]
    [InlineData(typeof(BenchScenarios))]
    [Trait("Tier", "Gate")]
    public void Folders_have_no_cyclic_dependencies(System.Type ofProject)
    {
        var project = string.Join('.', ofProject.Namespace!.Split('.').Take(3));
        var architecture = new ArchLoader().LoadAssemblies(ofProject.Assembly).Build();
        var cycles = SliceRuleDefinition.Slices().Matching($"{project}.(*)").Should().BeFreeOfCycles().Evaluate(architecture).Where(result => !result.Passed);
        cycles.Select(cycle => cycle.Description).Where(IsBetweenFolders)
            .ShouldBeEmpty("move what both need into the lower folder, or to a new one below them");
    }

    [Fact, Trait("Tier", "Gate")]
    public void The_subfolders_of_Windows_have_no_cyclic_dependencies()
    {
        var architecture = new ArchLoader().LoadAssemblies(typeof(TopicWindow).Assembly).Build();
        var slices = SliceRuleDefinition.Slices().Matching($"{typeof(TopicWindow).Namespace}.(*)");
        slices.GetObjects(architecture).Count().ShouldBeGreaterThan(5);
        slices.Should().BeFreeOfCycles().Evaluate(architecture).Where(result => !result.Passed).Select(cycle => cycle.Description)
            .ShouldBeEmpty("move what both need into the lower folder, or to Windows/Values");
    }

    [Fact]
    public void The_code_map_lists_every_source_folder()
    {
        var lines = File.ReadAllLines(Path.Combine(Repository.Root, "docs", "internals", "code-map.md"));
        var folders = Repository.Files("src", "*.cs").Select(file => Repository.Relative(file).Split('/')).Where(path => path.Length > 3)
            .Select(path => $"{path[1].Split('.')[^1]}/{path[2]}").Distinct();
        lines.Select(line => Regex.Match(line, @"^\| (\w+/\w+) \|").Groups[1].Value).Where(folder => folder.Length > 0)
            .ShouldBe(folders, ignoreOrder: true, "give each folder one row in docs/internals/code-map.md, after the folders that it uses");
    }

    [Fact]
    public void No_source_folder_has_more_than_thirty_files() =>
        Repository.Files("src", "*.cs").CountBy(file => Path.GetDirectoryName(Repository.Relative(file))!).Where(folder => folder.Value > 30)
            .ShouldBeEmpty("move the files of one subject to a subfolder");

    [Fact]
    public void Only_the_server_and_its_owner_use_the_host_in_Http() =>
        Repository.Files("src/Analytics.Actors.Node/Http", "*.cs").Where(file => File.ReadAllText(file).Contains(nameof(NodeHost), StringComparison.Ordinal))
            .Select(Path.GetFileName).ShouldBe(["NodeServer.cs", "ServedNode.cs"], ignoreOrder: true);

    [Fact]
    public void Only_the_folders_of_windows_name_a_concrete_window_class()
    {
        var classes = new[] { typeof(TopicWindow), typeof(Shard), typeof(OcppProtocol) }.SelectMany(ofProject => ofProject.Assembly.GetTypes())
            .Where(type => type.IsSubclassOf(typeof(TopicWindow)) || type.IsSubclassOf(typeof(DeviceWindow)));
        var names = new Regex($@"\b({string.Join('|', classes.Select(type => type.Name))})\b");
        Repository.Files("src", "*.cs").Where(file => names.IsMatch(File.ReadAllText(file))).Select(Repository.Relative)
            .Where(file => !Regex.IsMatch(file, @"^src/Analytics\.Actors\.(Core/Windows|Core/Charging|Charging)/"))
            .ShouldBeEmpty("add a virtual member to TopicWindow or DeviceWindow instead");
    }

    // A subfolder counts as part of its top-level folder.
    private static bool IsBetweenFolders(string cycle) =>
        Steps().Matches(cycle).SelectMany(step => (string[])[step.Groups[1].Value, step.Groups[2].Value]).Distinct().Count() > 1;

    [GeneratedRegex(@"^(\w+)[\w.]* -> (\w+)[\w.]*\r?$", RegexOptions.Multiline)]
    private static partial Regex Steps();
}
