namespace Analytics.Actors.Modules.Diagnostics;

/// <summary>The assemblies of a node, which are never the code of a module.</summary>
internal static class ProductLibraries
{
    private static readonly string[] Names =
    [
        "Analytics.Actors.Core", "Analytics.Actors.Engine", "Analytics.Actors.Charging", "Analytics.Actors.Kafka", "Analytics.Actors.Storage",
        "Analytics.Actors.Modules", "Analytics.Actors.Node",
    ];

    public static bool Contains(string? assemblyName) => Names.Contains(assemblyName);
}
