using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;
using Analytics.Actors.Node.Http.Monitoring;

namespace Analytics.Actors.Node.Http.Peers;

/// <summary>
/// Merges the JSON responses of several nodes into one, using little more than their sort keys. List items are tagged with their node, and
/// counts are summed. Fields that only newer nodes send are passed through.
/// </summary>
internal static class ClusterMerge
{
    /// <summary>Adds the node's id to every list item of a response, and to the response itself if it is an object.</summary>
    public static JsonNode TagWithNode(string node, JsonNode response)
    {
        foreach (var line in Lines(response)) line["node"] ??= node;
        if (response is JsonObject single) single["node"] ??= node;
        return response;
    }

    /// <summary>Returns the items of all responses, tagged with their node and sorted by the given fields.</summary>
    public static JsonArray List(ClusterResponses responses, params ReadOnlySpan<string> by) =>
        Order(responses.Received.SelectMany(Take), by);

    public static JsonArray Order(IEnumerable<JsonObject> lines, params ReadOnlySpan<string> by)
    {
        var ordered = lines.OrderBy(_ => 0);
        foreach (var field in by) ordered = ordered.ThenBy(line => line[field], ValueComparer.Instance);
        return new JsonArray([.. ordered]);
    }

    /// <summary>Truncates the list to its first items.</summary>
    public static JsonArray First(JsonArray lines, int limit)
    {
        while (lines.Count > limit) lines.RemoveAt(lines.Count - 1);
        return lines;
    }

    /// <summary>Returns a copy of the last items of the list.</summary>
    public static JsonArray Last(JsonArray lines, int limit)
    {
        var begin = Math.Max(0, lines.Count - limit);
        return new JsonArray([.. lines.Skip(begin).Select(line => line?.DeepClone())]);
    }

    /// <summary>
    /// Merges the batch lists: open batches (oldest first), then batches without a manifest, then finished batches (newest first).
    /// </summary>
    public static JsonArray Batches(ClusterResponses responses, int limit) => First(new JsonArray([.. responses.Received.SelectMany(Take)
        .OrderBy(batch => batch["ended"] is null ? 0 : 1)
        .ThenBy(batch => IsTrue(batch["open"]) ? Number(batch["opened"]) : decimal.MaxValue)
        .ThenByDescending(batch => Number(batch["ended"]))
        .ThenBy(batch => batch["batch_id"]?.ToString(), StringComparer.Ordinal)]), limit);

    /// <summary>
    /// Returns one item per module, with the sums over all nodes. A module counts as installed only if all nodes have it.
    /// </summary>
    public static JsonArray Modules(ClusterResponses responses)
    {
        var modules = new OrderedDictionary<string, JsonObject>(StringComparer.Ordinal);
        List<(string Module, JsonObject Json)> scores = [];
        List<OutageView> outages = [];
        foreach (var response in responses.Received)
        {
            foreach (var line in Take(response))
            {
                line.Remove("node");
                var name = line["module"]?.ToString() ?? "";
                var problem = line["problem"]?.ToString();
                line.Remove("problem");
                if (line["scores"] is JsonObject scored) scores.Add((name, scored));
                line.Remove("scores");
                outages.AddRange(OutageView.In(line));
                if (modules.TryGetValue(name, out var sum)) Add(sum, line);
                else modules[name] = line;
                var nodes = modules[name]["nodes"] as JsonArray;
                if (nodes is null) modules[name]["nodes"] = nodes = [];
                nodes.Add(response.Node);
                if (problem is null) continue;
                if (modules[name]["problems"] is not JsonArray problems) modules[name]["problems"] = problems = [];
                problems.Add($"{response.Node}: {problem}");
            }
        }

        foreach (var module in scores.GroupBy(one => one.Module, one => one.Json))
            modules[module.Key]["scores"] = ScoreJson.Merge([.. module]);
        foreach (var (name, module) in modules) OutageView.Write(OutageView.Merge(outages.Where(outage => outage.Concerns(name))), module);
        return new JsonArray([.. modules.Values]);
    }

    /// <summary>Sums the values of all nodes per time step. For the longest wait, it takes the maximum.</summary>
    public static JsonArray Activity(IEnumerable<JsonObject> lines)
    {
        var steps = new SortedDictionary<decimal, JsonObject>();
        foreach (var line in lines)
        {
            line.Remove("node");
            var time = Number(line["time"]);
            var longest = Number(line["longest_ms"]);
            line.Remove("time");
            if (steps.TryGetValue(time, out var sum))
            {
                longest = Math.Max(longest, Number(sum["longest_ms"]));
                Add(sum, line);
            }
            else
            {
                steps[time] = sum = line;
            }

            sum["longest_ms"] = longest;
        }

        foreach (var (time, sum) in steps) sum.Insert(0, "time", time);
        return new JsonArray([.. steps.Values]);
    }

    /// <summary>Sums the counters of all nodes. <c>since</c> is the earliest start time.</summary>
    public static JsonObject Counters(ClusterResponses responses)
    {
        var sum = new JsonObject();
        foreach (var response in responses.Received)
        {
            if (response.Body is not JsonObject counters) continue;
            counters.Remove("node");
            var since = string.CompareOrdinal(counters["since"]?.ToString(), sum["since"]?.ToString()) < 0 || sum.Count == 0
                ? counters["since"] : sum["since"];
            var text = since?.ToString();
            Add(sum, counters);
            sum["since"] = text;
        }

        sum["nodes"] = new JsonArray([.. responses.Received.Select(response => (JsonNode)response.Node)]);
        return sum;
    }

    /// <summary>Returns the newest problems of all nodes, and the sums of their counts.</summary>
    public static JsonObject Problems(ClusterResponses responses, int limit)
    {
        var counts = new JsonObject();
        List<JsonObject> lines = [];
        foreach (var response in responses.Received)
        {
            if (response.Body["counts"] is JsonObject counted) Add(counts, counted);
            lines.AddRange(Take(response));
        }

        return new JsonObject
        {
            ["counts"] = counts,
            // The timestamps come from each node's clock. All have the same format and time zone, so they sort as strings.
            ["problems"] = new JsonArray(
                [.. lines.OrderByDescending(line => line["time"]?.ToString(), StringComparer.Ordinal).Take(limit)]),
        };
    }

    /// <summary>
    /// Returns one page of the stations of all nodes, in ordinal order of their ids. It includes stations that were read only from the
    /// store.
    /// </summary>
    public static JsonObject Stations(ClusterResponses responses, IEnumerable<JsonObject> stored, int limit)
    {
        var isMore = responses.Received.Any(response => response.Body["next"] is not null);
        var lines = responses.Received.SelectMany(Take).Concat(stored)
            .OrderBy(line => line["station"]?.ToString(), StringComparer.Ordinal).ToList();
        var shown = lines.Take(limit).ToList();
        return new JsonObject
        {
            ["station_count"] = JsonValue.Create(responses.Received.Sum(response => Number(response.Body["station_count"]))),
            ["stations"] = new JsonArray([.. shown]),
            ["next"] = shown.Count > 0 && (isMore || lines.Count > limit) ? shown[^1]["station"]?.ToString() : null,
        };
    }

    /// <summary>Flags an item that was read from the store because its node did not respond.</summary>
    /// <param name="ageSeconds">The time since the store was last known to match the node's state, or null if unknown.</param>
    public static JsonObject Stale(JsonObject line, string? node, double? ageSeconds)
    {
        line["node"] = node;
        line["stale"] = true;
        line["age_seconds"] = ageSeconds;
        return line;
    }

    public static bool IsTrue(JsonNode? value) => value?.GetValueKind() == JsonValueKind.True;

    public static decimal Number(JsonNode? value) =>
        value?.GetValueKind() == JsonValueKind.Number
        && decimal.TryParse(value.ToJsonString(), NumberStyles.Float, CultureInfo.InvariantCulture, out var number) ? number : 0;

    private static IEnumerable<JsonObject> Lines(JsonNode response) => ListOf(response)?.OfType<JsonObject>() ?? [];

    // A response is either a list or an object that contains a list.
    private static JsonArray? ListOf(JsonNode response) =>
        response as JsonArray ?? response["stations"] as JsonArray ?? response["problems"] as JsonArray;

    /// <summary>Removes the items from a response and returns them, tagged with their node.</summary>
    public static List<JsonObject> Take(NodeResponse response)
    {
        var lines = Lines(response.Body).ToList();
        ListOf(response.Body)?.Clear();
        foreach (var line in lines) line["node"] ??= response.Node;
        return lines;
    }

    private static void Add(JsonObject sum, JsonObject more)
    {
        foreach (var (name, value) in more.ToList())
        {
            switch (value?.GetValueKind(), sum[name]?.GetValueKind())
            {
                case (JsonValueKind.Number, JsonValueKind.Number): sum[name] = JsonValue.Create(Number(sum[name]) + Number(value)); break;
                case (JsonValueKind.Object, JsonValueKind.Object): Add((JsonObject)sum[name]!, (JsonObject)value!); break;
                case (JsonValueKind.Array, JsonValueKind.Array) when name == "failing":
                    sum[name] = new JsonArray(
                        [.. sum[name]!.AsArray().Concat(value!.AsArray()).OrderByDescending(call => Number(call!["time"]))
                        .Select(call => call!.DeepClone())]);
                    break;
                case (JsonValueKind.False, JsonValueKind.True) when name == "installed": sum[name] = false; break;
                case (_, null):
                    more.Remove(name);
                    sum[name] = value;
                    break;
            }
        }
    }

    /// <summary>Orders JSON values: missing values first, numbers numerically and strings ordinally.</summary>
    private sealed class ValueComparer : IComparer<JsonNode?>
    {
        public static readonly ValueComparer Instance = new();

        public int Compare(JsonNode? left, JsonNode? right)
        {
            var areNumbers = left?.GetValueKind() == JsonValueKind.Number && right?.GetValueKind() == JsonValueKind.Number;
            return areNumbers ? Number(left).CompareTo(Number(right)) : string.CompareOrdinal(left?.ToString(), right?.ToString());
        }
    }
}
