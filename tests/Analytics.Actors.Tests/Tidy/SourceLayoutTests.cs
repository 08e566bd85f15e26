using System.Text.RegularExpressions;

namespace Analytics.Actors.Tests.Tidy;

/// <summary>Checks that a developer can find a type by its name, and a command by its folder.</summary>
public partial class SourceLayoutTests
{
    // Both types of this name are released public API: the input of a batch handler, and the event of the result history.
    private const string ReleasedDuplicate = "StationResult";

    [Fact]
    public void Top_level_type_names_are_unique()
    {
        // The parts of a partial type are in one folder, and the compiler rejects other duplicates there.
        var duplicates = Repository.Files("src", "*.cs")
            .SelectMany(file => TopLevelType().Matches(File.ReadAllText(file))
                .Select(type => (Name: type.Groups["name"].Value, Folder: Repository.Relative(Path.GetDirectoryName(file)!))))
            .Distinct().GroupBy(type => type.Name, type => type.Folder).Where(folders => folders.Count() > 1).ToList();

        duplicates.Where(folders => folders.Key != ReleasedDuplicate).Select(folders => $"{folders.Key}: {string.Join(", ", folders)}")
            .ShouldBeEmpty("Merge the types, or rename one of them.");
        duplicates.Single(folders => folders.Key == ReleasedDuplicate).Count().ShouldBe(2);
    }

    [Fact]
    public void Only_the_Cli_folder_of_the_tool_parses_the_command_line() =>
        Repository.Files("src/Analytics.Actors.Tool", "*.cs")
            .Where(file => File.ReadAllText(file).Contains("System.CommandLine", StringComparison.Ordinal)).Select(Repository.Relative)
            .Where(file => !file.StartsWith("src/Analytics.Actors.Tool/Cli/", StringComparison.Ordinal))
            .ShouldBeEmpty("Parse the options in Cli, and pass their values.");

    // Namespaces are file-scoped, so only top-level types start in the first column.
    [GeneratedRegex(@"^(?:[a-z]+ )*(?:(?:class|struct|record|interface|enum) (?<name>[A-Z]\w*)|delegate .*? (?<name>\w+)(?:<[^(]*>)?\()",
        RegexOptions.Multiline)]
    private static partial Regex TopLevelType();
}
