namespace Analytics.Actors.Workshop.Bench.ScaleOut;

/// <summary>One cluster that <c>bench scale-out</c> measures.</summary>
/// <param name="Family">The cases of one family differ only in their number of nodes.</param>
/// <param name="Processors">The number of processors that each node assumes, or null for those of the machine.</param>
/// <param name="IsCatchUp">Whether the records are already in the topics when the nodes start.</param>
internal sealed record ScaleOutCase(string Family, int Nodes, bool IsKeyed = false, int? Processors = null, bool IsCatchUp = false)
{
    /// <summary>The families of the main job: with short calls, and with a model that waits.</summary>
    public const string Main = "main", Model = "model";

    public static IReadOnlyList<ScaleOutCase> All { get; } =
    [
        new(Main, 1), new(Main, 2), new(Main, 4),
        new(Model, 1), new(Model, 2), new(Model, 4),
        new("unkeyed", 1), new("unkeyed", 2), new("unkeyed", 4),
        new("keyed", 1, IsKeyed: true), new("keyed", 2, IsKeyed: true), new("keyed", 4, IsKeyed: true),
        new("catch-up", 1, IsCatchUp: true), new("catch-up", 4, IsCatchUp: true),
        new("threads", 1, Processors: 8),
    ];

    public static string Names => string.Join(", ", All.Select(one => one.Name));

    public bool IsMainJob => Family is Main or Model;

    public string Name => Processors is null ? $"{Family}-{Nodes}" : Family;

    /// <summary>Returns the cases that <c>--cases</c> selects by their name or their family.</summary>
    public static IReadOnlyList<ScaleOutCase> Select(BenchOptions options) =>
        [.. All.Where(one => options.Selects(one.Name) || options.Selects(one.Family))];
}
