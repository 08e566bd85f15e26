using System.Text.RegularExpressions;

namespace Analytics.Actors.Tests.Tidy;

/// <summary>Checks that a developer finds the tests of a source folder under the same path, and that each test is in a tier that can run it.</summary>
public partial class TestLayoutTests
{
    private const string Project = "tests/Analytics.Actors.Tests";

    // These folders test the repository or the test tools, and no part of the product.
    private static readonly string[] OwnFolders = ["Manual", "Simulation", "Support", "Tidy"];

    [Fact]
    public void Each_test_folder_is_named_after_a_source_folder() =>
        Repository.Files(Project, "*.cs")
            .Select(file => Path.GetRelativePath(Path.Combine(Repository.Root, Project), Path.GetDirectoryName(file)!))
            .Distinct().Except([".", .. OwnFolders])
            .Where(folder => !Directory.Exists(Path.Combine(Repository.Root, "src", $"Analytics.Actors.{folder}")))
            .ShouldBeEmpty("Put the tests of src/Analytics.Actors.PROJECT/FOLDER into PROJECT/FOLDER.");

    // test.sh --quick installs nothing.
    [Fact]
    public void Tests_that_need_a_system_package_are_not_in_the_quick_tier() =>
        Repository.Files(Project, "*Tests.cs")
            .Where(file => File.ReadAllText(file) is var code && NeedsPackage().IsMatch(code) && !ClassTier().IsMatch(code))
            .Select(Repository.Relative)
            .ShouldBeEmpty("""Add [Trait("Tier", "Component")] to the class.""");

    [Fact]
    public void A_step_runs_every_Python_test_and_every_check_script()
    {
        var parts = File.ReadAllText(Path.Combine(Repository.Root, "tests/runner/parts.sh"));
        var scripts = Repository.Files("tests/packaging", "check-*.sh").ToList();
        var callers = parts + string.Concat(scripts.Select(File.ReadAllText));

        // The tests in src are the templates of generated projects, which the suite "packaging" runs.
        ((string[])["cluster-config", "deploy", "docs", "tests"]).SelectMany(folder => Repository.Files(folder, "test_*.py"))
            .Select(file => Repository.Relative(Path.GetDirectoryName(file)!)).Distinct()
            .Where(folder => !parts.Contains($"python_tests {folder}\n", StringComparison.Ordinal))
            .Concat(scripts.Select(Repository.Relative).Where(script => !callers.Contains(script, StringComparison.Ordinal)))
            .ShouldBeEmpty("Add a step to tests/runner/parts.sh.");
    }

    [GeneratedRegex(@"Fixture<(PostgreSqlServer)>|\[(Browser|NumPy)(Fact|Theory)\b")]
    private static partial Regex NeedsPackage();

    [GeneratedRegex(@"^\[.*Trait\(""(Tier|Suite)""", RegexOptions.Multiline)]
    private static partial Regex ClassTier();
}
