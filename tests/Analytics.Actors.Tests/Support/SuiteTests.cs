using System.Reflection;
using System.Text.RegularExpressions;

namespace Analytics.Actors.Tests;

/// <summary>Checks that test.sh runs every test of this assembly, in the gate or in one suite. Both test projects compile this class.</summary>
public partial class SuiteTests
{
    private static readonly Assembly Tests = typeof(SuiteTests).Assembly;

    [Fact]
    public void Every_test_belongs_to_the_gate_or_to_one_suite_that_runs_its_project()
    {
        var isIntegration = Tests.GetName().Name!.EndsWith(".Integration", StringComparison.Ordinal);
        var function = isIntegration ? "integration_tests" : "unit_tests";
        var parts = Read("tests/runner/parts.sh");
        // The gate divides the unit tests between two processes.
        foreach (var step in isIntegration ? [function] : new[] { "parallel_tests", "isolated_tests" })
            parts.ShouldContain($"{step} \"$gate_filter\"\n");
        var suites = SuitesOfFull().Where(suite => Regex.IsMatch(parts, $@"{function} Suite={suite}\b")).ToList();

        var tests = TestTraits().ToList();

        tests.ShouldContain(test => test.Traits.Contains("Suite"));
        tests.Where(test => test.Traits["Suite"].Distinct().Count() > 1 || test.Traits["Suite"].Except(suites).Any()).Select(test => test.Name)
            .ShouldBeEmpty($"Give a test at most one of these suites: {string.Join(", ", suites)}. Or call {function} for its suite in parts.sh.");
    }

    [Fact]
    public void Every_trait_is_one_that_selects_tests() => TestTraits()
        .SelectMany(test => test.Traits.Where(trait => trait.Key != "Suite").SelectMany(trait => trait.Select(value => $"{trait.Key}={value}")))
        .Distinct().ShouldBeSubsetOf(["Tier=Component", "Tier=Gate", "Size=Scaled", "Collection=alone"]);

    [Fact]
    public void The_nightly_workflow_runs_every_suite_of_the_full_run() =>
        NightlySuite().Matches(Read(".github/workflows/ci.yml")).Select(match => match.Groups[1].Value).ShouldBe(SuitesOfFull());

    private static string[] SuitesOfFull() => SuiteList().Match(Read("test.sh")).Groups[1].Value.Split(' ');

    private static string Read(string file) => File.ReadAllText(Path.Combine(SharedData.Checkout!, file));

    // A test has the traits of its method, of its class with the base classes, and of its collection.
    private static IEnumerable<(string Name, ILookup<string, string> Traits)> TestTraits()
    {
        var collections = Tests.GetTypes().SelectMany(Values<CollectionDefinitionAttribute>, (type, values) => (Name: values[0], Type: type))
            .ToLookup(collection => collection.Name, collection => (MemberInfo)collection.Type);
        return
            from type in Tests.GetTypes()
            where !type.IsAbstract
            let classes = WithBaseClasses(type).ToList<MemberInfo>()
            let owners = classes.Concat(classes.SelectMany(Values<CollectionAttribute>).SelectMany(values => collections[values[0]])).ToList()
            from method in type.GetMethods()
            where method.IsDefined(typeof(FactAttribute))
            select ($"{type.Name}.{method.Name}", owners.Append(method).SelectMany(Values<TraitAttribute>).ToLookup(pair => pair[0], pair => pair[1]));
    }

    private static IEnumerable<Type> WithBaseClasses(Type? type) => type is null ? [] : WithBaseClasses(type.BaseType).Append(type);

    // The attributes of xunit do not expose their arguments.
    private static IEnumerable<string[]> Values<TAttribute>(MemberInfo member) => member.CustomAttributes
        .Where(attribute => attribute.AttributeType == typeof(TAttribute))
        .Select(attribute => attribute.ConstructorArguments.Select(argument => (string)argument.Value!).ToArray());

    [GeneratedRegex(@"^suites=\((.*)\)$", RegexOptions.Multiline)]
    private static partial Regex SuiteList();

    [GeneratedRegex("\"--suite (\\w+)\"")]
    private static partial Regex NightlySuite();
}
