using System.CommandLine;
using System.Text.Json.Nodes;
using static Analytics.Actors.Tool.Terminal.Tables;

namespace Analytics.Actors.Tool.Cli.Administration;

/// <summary>The <c>shards</c>, <c>batches</c> and <c>sources</c> commands, which show processing progress.</summary>
internal sealed class ProgressCommands(CliContext context)
{
    private const string Root = "/api/v1";

    public Command Shards()
    {
        var command = new Command("shards", "List all shards with their owner, phase, stations, lag and pending work.");
        var view = new ApiView(context, command);
        command.SetAction((parse, cancellation) => view.ShowAsync(parse, GetShardsAsync, shards => Render(
            [
                ">shard", "node…", "phase", "?>epoch", ">stations", "?>in memory", ">lag", ">waiting", ">calls", "?>batches", "?>outbox",
                "?>checkpoint",
                "state",
            ],
            ((JsonArray)shards).Select(shard => (IReadOnlyList<string>)
            [
                Text(shard!["shard"]), Text(shard["node"]), Text(shard["phase"]), Text(shard["epoch"]), Count(shard["stations"]),
                Count(shard["stations_in_memory"]), Count(shard["lag"]),
                Count(shard["waiting_records"]), Count(shard["running_calls"]), Count(shard["batches"]), Count(shard["outbox"]),
                Text(shard["checkpoint"]),
                IsTrue(shard["full"]) ? "full (backpressure)" : Number(shard["missing_records"]) > 0
                    ? $"{shard["missing_records"]} records missing"
                    : Stale(shard),
            ])), cancellation));
        HelpWithExamples.AddTo(command, """
            Examples:
              analytics shards
              analytics shards --watch 1
              analytics shards --json | jq '.[] | select(.lag > 0)'

            The "lag" column counts unread records in the shard's logs. The "waiting" column counts records that wait for their station to load.
            """);
        return command;
    }

    public Command Batches()
    {
        var limit = new Option<int>("--limit") { Description = "Maximum number of batches, 1 to 10000.", DefaultValueFactory = _ => 50 };
        var module = new Option<string?>("--module") { Description = "List only the batches of this module." };
        var open = new Option<bool>("--open") { Description = "List only batches that are not closed." };
        var command = new Command("batches", "List open batches, oldest first, followed by closed batches that are kept for late outcomes.")
        {
            module, open, limit,
        };
        var view = new ApiView(context, command);
        command.SetAction((parse, cancellation) =>
        {
            var most = parse.GetValue(limit);
            OptionRange.Require("--limit", most, 10_000);
            var isAll = parse.GetValue(module) is null && !parse.GetValue(open);
            return view.ShowAsync(parse, async (node, stop) =>
            {
                var found = await node.GetAsync($"{Root}/batches?limit={(isAll ? most : 10_000)}", stop).ConfigureAwait(false) as JsonArray;
                return found is null
                    ? null
                    : new JsonArray(
                        [.. found.Where(batch => (parse.GetValue(module) is not { } name || Text(batch!["module"]) == name
                                || Text(batch["module"]) == $"{name}.handler")
                            && (!parse.GetValue(open) || batch!["ended"] is null))
                    .Take(most).Select(batch => batch!.DeepClone())]);
            }, batches => ((JsonArray)batches).Count == 0 ? "No batches." : Render(
                ["batch", "module…", "?node…", "?>shard", "state", ">outcomes", ">expected", ">age", ">deadline", "?>revision", "waiting for…"],
                ((JsonArray)batches).Select(batch => (IReadOnlyList<string>)
                [
                    Text(batch!["batch_id"]), Text(batch["module"]), Text(batch["node"]), Text(batch["shard"]),
                    batch["handler"] is { } state ? Text(state) : batch["ended"] is not null ? "closed" : IsTrue(batch["open"])
                        ? "open" : "not announced",
                    Text(batch["answered"]), Text(batch["expected"]), Ago(batch["opened"], view.Now),
                    Until(batch["deadline"], view.Now),
                    Text(batch["revision"]), string.Join(' ', batch["waits_for"]!.AsArray().Select(Text)),
                ])), cancellation);
        });
        HelpWithExamples.AddTo(command, """
            Examples:
              analytics batches --open
              analytics batches --module load_prediction --watch
            """);
        return command;
    }

    public Command Sources()
    {
        var command = new Command(
            "sources", "List all source partitions with their node, position, end offset, lag, last record and rate.");
        var view = new ApiView(context, command);
        command.SetAction((parse, cancellation) => view.ShowAsync(parse, (node, stop) => node.GetAsync($"{Root}/sources", stop), sources => Render(
            ["topic…", ">partition", "node…", ">position", "?>end", ">lag", "?last record", ">age", ">records/s", "state"],
            ((JsonArray)sources).Select(source => (IReadOnlyList<string>)
            [
                Text(source!["topic"]), Text(source["partition"]), Text(source["node"]), Text(source["position"]), Text(source["end"]),
                Count(source["lag"]),
                Time(source["last_record"]), AgeOf(source["last_record"], view.Now), Count(source["records_per_second"]),
                source["stopped"] is { } stopped ? $"STOPPED: {stopped}"
                    : Number(source["warm"]) > 0 ? $"warming: {Count(source["warm"])} records left"
                    : source["gap"] is { } gap ? $"gap at {Time(gap["at"])}: {gap["reason"]}" : Stale(source),
            ])), cancellation));
        HelpWithExamples.AddTo(command, """
            Examples:
              analytics sources --watch
              analytics sources --json | jq 'map(.lag // 0) | add'

            The "last record" column is the timestamp of the newest record that the node has read since it started. Use "positions show" to see gaps.
            While a partition is warming, the live records of all topics that feed the same modules wait.
            """);
        return command;
    }

    // An invalid or future timestamp has no age.
    private static string AgeOf(JsonNode? ms, DateTimeOffset now) =>
        Number(ms) >= 0 && Number(ms) <= now.ToUnixTimeMilliseconds() ? Ago(ms, now) : "-";

    // For a node that does not respond, the database supplies its last known values.
    private static string Stale(JsonNode line) =>
        IsTrue(line["stale"]) ? line["age_seconds"] is { } age ? $"as of {Span(Number(age))} ago" : "from the database" : "";

    // Also lists the shards that no node reports.
    private static async Task<JsonNode?> GetShardsAsync(NodeClient node, CancellationToken cancellation)
    {
        if (await node.GetAsync($"{Root}/shards", cancellation).ConfigureAwait(false) is not JsonArray shards
            || await node.GetAsync($"{Root}/cluster", cancellation).ConfigureAwait(false) is not JsonObject cluster) return null;
        var known = shards.Select(shard => (int)Number(shard!["shard"])).ToHashSet();
        for (var shard = 0; shard < (int)Number(cluster["shard_count"]); shard++)
        {
            if (!known.Contains(shard)) shards.Add(new JsonObject { ["shard"] = shard, ["node"] = null, ["phase"] = "no owner" });
        }

        var ordered = shards.OrderBy(shard => Number(shard!["shard"])).ToList();
        shards.Clear();
        return new JsonArray([.. ordered]);
    }
}
