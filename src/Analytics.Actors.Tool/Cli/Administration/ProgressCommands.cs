using System.CommandLine;
using Analytics.Actors.Node.Http.Contract;
using static Analytics.Actors.Tool.Terminal.Tables;

namespace Analytics.Actors.Tool.Cli.Administration;

/// <summary>The <c>shards</c>, <c>batches</c> and <c>sources</c> commands, which show processing progress.</summary>
internal sealed class ProgressCommands(CliContext context)
{
    public Command Shards()
    {
        var command = new Command("shards", "List all shards with their owner, phase, stations, lag and pending work.");
        var view = new ApiView(context, command);
        command.SetAction((parse, cancellation) => view.ShowAsync(parse, ApiRoutes.Cluster.Shards, ShardTable, cancellation));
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
            var name = parse.GetValue(module);
            var isOpenOnly = parse.GetValue(open);
            bool IsWanted(BatchView batch) => (name is null || batch.BelongsTo(name)) && !(isOpenOnly && batch.IsClosed);
            var route = ApiRoutes.Modules.Batches.With("limit", name is null && !isOpenOnly ? most : ListLimit.Largest);
            return view.ShowAsync(
                parse, async (node, stop) => (await node.GetAsync(route, stop).ConfigureAwait(false))?.Where(IsWanted).Take(most).ToList(),
                batches => BatchTable(batches, view.Now), cancellation);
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
        command.SetAction((parse, cancellation) => view.ShowAsync(parse, ApiRoutes.Sources.List, sources => SourceTable(sources, view.Now), cancellation));
        HelpWithExamples.AddTo(command, """
            Examples:
              analytics sources --watch
              analytics sources --json | jq 'map(.lag // 0) | add'

            The "last record" column is the timestamp of the newest record that the node has read since it started. Use "positions show" to see gaps.
            While a partition is warming, the live records of all topics that feed the same modules wait.
            Below the table, "Waiting" says what related topics wait for, and "Skipped" names the partitions and shards that have stalled.
            """);
        return command;
    }

    private static string ShardTable(List<ShardView> shards) => Render(
        [">shard", "node…", "phase", "?>epoch", ">stations", "?>in memory", ">lag", ">waiting", ">calls", "?>batches", "?>outbox", "?>checkpoint", "state"],
        shards.Select(shard => (IReadOnlyList<string>)
        [
            Text(shard.Shard), Text(shard.Node), Text(shard.Phase), Text(shard.Epoch), Count(shard.Stations), Count(shard.StationsInMemory),
            Count(shard.Lag), Count(shard.WaitingRecords), Count(shard.RunningCalls), Count(shard.Batches), Count(shard.Outbox),
            Text(shard.Checkpoint), StateOf(shard),
        ]));

    private static string BatchTable(List<BatchView> batches, DateTimeOffset now) => batches.Count == 0 ? "No batches." : Render(
        ["batch", "module…", "?node…", "?>shard", "state", ">outcomes", ">expected", ">age", ">deadline", "?>revision", "waiting for…"],
        batches.Select(batch => (IReadOnlyList<string>)
        [
            Text(batch.BatchId), Text(batch.Module), Text(batch.Node), Text(batch.Shard), batch.StateText, Text(batch.Answered), Text(batch.Expected),
            Ago(batch.Opened, now), Until(batch.Deadline, now), Text(batch.Revision), WaitingFor(batch),
        ]));

    private static string WaitingFor(BatchView batch)
    {
        var stations = string.Join(' ', batch.WaitsFor.Select(station => Text(station)));
        return batch.Reason is null ? stations : stations.Length == 0 ? Text(batch.Reason) : $"{Text(batch.Reason)}: {stations}";
    }

    private static string SourceTable(List<SourceView> sources, DateTimeOffset now)
    {
        return Render(
            ["topic…", ">partition", "node…", ">position", "?>end", ">lag", "?last record", ">age", ">records/s", "state"],
            sources.Select(source => (IReadOnlyList<string>)
            [
                Text(source.Topic), Text(source.Partition), Text(source.Node), Text(source.Position), Text(source.End), Count(source.Lag),
                Time(source.LastRecord), AgeOf(source.LastRecord, now), Count(source.RecordsPerSecond), StateOf(source),
            ])) + WaitText.Of(sources, now);
    }

    private static string StateOf(ShardView shard) => shard switch
    {
        { Full: true } => "full (backpressure)",
        { MissingRecords: > 0 } => $"{shard.MissingRecords} records missing",
        _ => Staleness(shard),
    };

    private static string StateOf(SourceView source) => source switch
    {
        { Stopped: { } reason } => $"STOPPED: {reason}",
        { Warm: > 0 } => $"warming: {Count(source.Warm)} records left",
        { Gap: { } gap } => $"gap at {Time(gap.At)}: {gap.Reason}",
        _ => Staleness(source),
    };

    // An invalid or future timestamp has no age.
    private static string AgeOf(long? ms, DateTimeOffset now) => ms >= 0 && ms <= now.ToUnixTimeMilliseconds() ? Ago(ms, now) : "-";

    // For a node that does not respond, the database supplies its last known values.
    private static string Staleness(StoredRecord item) => !item.Stale ? "" : item.AgeSeconds is { } age ? $"as of {Span(age)} ago" : "from the database";
}
