using Xunit.Abstractions;

namespace Analytics.Actors.Tests;

/// <summary>
/// Starts the classes with the most component and gate tests first. The tests of a class run in sequence and often wait, so a long class at the end
/// would leave the machine idle.
/// </summary>
public sealed class ComponentsFirst : ITestCollectionOrderer
{
    private static readonly Dictionary<string, int> Weights = typeof(ComponentsFirst).Assembly.GetExportedTypes()
        .ToDictionary(type => $"Test collection for {type.FullName}", type => type.GetMethods().Sum(method => WeightOf(type, method)));

    public IEnumerable<ITestCollection> OrderTestCollections(IEnumerable<ITestCollection> testCollections) =>
        testCollections.OrderByDescending(collection => Weights.GetValueOrDefault(collection.DisplayName, int.MaxValue));

    private static int WeightOf(Type type, System.Reflection.MethodInfo method)
    {
        if (!method.IsDefined(typeof(FactAttribute), inherit: true)) return 0;
        var tiers = method.CustomAttributes.Concat(type.CustomAttributes).Where(attribute => attribute.AttributeType == typeof(TraitAttribute))
            .Select(trait => trait.ConstructorArguments[1].Value).ToList();
        return tiers.Contains("Gate") ? 5 : tiers.Contains("Component") ? 1 : 0;
    }
}
