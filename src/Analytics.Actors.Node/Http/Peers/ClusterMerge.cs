using System.Text.Json;
using System.Text.Json.Nodes;
using Analytics.Actors.Node.Http.Contract;
using Analytics.Actors.Node.Http.Monitoring;

namespace Analytics.Actors.Node.Http.Peers;

/// <summary>Merges the responses of several nodes into one.</summary>
internal static class ClusterMerge
{
    /// <summary>Returns the items of all responses.</summary>
    public static IEnumerable<T> Items<T>(this ClusterResponses<List<T>> responses) => responses.Received.SelectMany(response => response.Body);

    /// <summary>Orders batches: open batches (oldest first), then batches without a manifest, then finished batches (newest first).</summary>
    public static List<BatchView> Batches(IEnumerable<BatchView> batches, int limit) =>
    [
        .. batches.OrderBy(batch => batch.IsClosed).ThenBy(batch => batch.Open ? batch.Opened : long.MaxValue).ThenByDescending(batch => batch.Ended)
            .ThenBy(batch => batch.BatchId, StringComparer.Ordinal).Take(limit),
    ];

    /// <summary>Returns one item per module, with the sums over all nodes. A module counts as installed only if all nodes have it.</summary>
    public static List<ModuleView> Modules(ClusterResponses<List<ModuleView>> responses) =>
    [
        .. from alike in responses.Items().GroupBy(module => module.Module)
           let scores = alike.Select(module => module.Scores).OfType<ScoresView>().ToList()
           select Sum(alike.Select(module => module with { Scores = null })) with
           {
               Installed = alike.All(module => module.Installed),
               Failing = [.. alike.SelectMany(module => module.Failing).OrderByDescending(call => call.Time)],
               Scores = scores.Count == 0 ? null : ScoreViews.Merge(scores),
               Outages = OutageViews.Merge(alike.SelectMany(module => module.Outages ?? [])).NullIfEmpty(),
               Nodes = [.. alike.Select(module => module.Node!)],
               Problems = alike.Where(module => module.Problem is not null).Select(module => $"{module.Node}: {module.Problem}").NullIfEmpty(),
               Node = null,
               Problem = null,
           },
    ];

    /// <summary>Sums the values of all nodes per time step. For the longest wait, it takes the maximum.</summary>
    public static List<StepView> Activity(IEnumerable<StepView> steps) =>
    [
        .. from step in steps
           group step by step.Time into alike
           orderby alike.Key
           select Sum(alike) with { Time = alike.Key, LongestMs = alike.Max(step => step.LongestMs), Node = null },
    ];

    public static CountersView Counters(ClusterResponses<CountersView> responses) => Sum(responses.Received.Select(response => response.Body)) with
    {
        Since = responses.Received.Min(response => response.Body.Since),
        Nodes = [.. responses.Received.Select(response => response.Node)],
        Node = null,
    };

    /// <summary>Returns the newest problems of all nodes, and the sums of their counts.</summary>
    public static ProblemsView Problems(ClusterResponses<ProblemsView> responses, int limit) => new(
        Sum(responses.Received.Select(response => response.Body.Counts)),
        [.. responses.Received.SelectMany(response => response.Body.Problems).OrderByDescending(problem => problem.Time).Take(limit)]);

    /// <summary>Returns one page of the stations of all nodes, in ordinal order of their ids.</summary>
    /// <param name="stored">The stations that were read only from the store.</param>
    public static StationsView Stations(ClusterResponses<StationsView> responses, IEnumerable<StationLineView> stored, int limit)
    {
        var pages = responses.Received.Select(response => response.Body).ToList();
        var lines = pages.SelectMany(page => page.Stations).Concat(stored).OrderBy(line => line.Station, StringComparer.Ordinal).ToList();
        var isMore = lines.Count > limit || pages.Exists(page => page.Next is not null);
        var shown = lines.Take(limit).ToList();
        return new StationsView(pages.Sum(page => page.StationCount), shown, isMore ? shown.LastOrDefault()?.Station : null);
    }

    /// <summary>Returns the value of an optional list.</summary>
    public static List<T>? NullIfEmpty<T>(this IEnumerable<T> items) => items.ToList() is { Count: > 0 } list ? list : null;

    // Adds up all numbers, including those that only a later release knows. Any other field keeps its first value that is not null.
    private static T Sum<T>(IEnumerable<T> parts) => parts.Select(part => JsonSerializer.SerializeToNode(part, ApiJson.Options))
        .Aggregate(Add).Deserialize<T>(ApiJson.Options)!;

    private static JsonNode? Add(JsonNode? sum, JsonNode? more) => (sum, more) switch
    {
        (JsonObject first, JsonObject second) => new JsonObject(
            first.Concat(second).Select(field => field.Key).Distinct().Select(name => KeyValuePair.Create(name, Add(first[name], second[name])))),
        (JsonValue first, JsonValue second) when first.TryGetValue(out decimal one) && second.TryGetValue(out decimal other) => one + other,
        _ => (sum ?? more)?.DeepClone(),
    };
}
