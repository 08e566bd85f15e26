using System.CommandLine;
using System.Globalization;
using Analytics.Actors.Core.Records.Timestamps;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Hosting.Brokers;
using Analytics.Actors.Tool.Cli.Administration;
using Analytics.Actors.Tool.Cli.Topics;
using Analytics.Actors.Tool.Terminal;

namespace Analytics.Actors.Tool.Cli.Processes;

/// <summary>The command <c>store switch-brokers</c>, which moves a stopped store to the brokers of the node configuration, or rehearses that.</summary>
internal static class SwitchBrokersCommand
{
    public static Command Create(Option<string?> config, Option<string[]> set)
    {
        var dryRun = new Option<bool>("--dry-run") { Description = "Print where the nodes would resume, and change nothing." };
        var fromStart = new Option<bool>("--from-start")
        {
            Description = "Read every source from its first record, without a search. Records that were already applied count twice.",
        };
        var limit = new Option<long>("--search-limit")
        {
            Description = "Maximum number of records to read in one partition.", HelpName = "N", DefaultValueFactory = _ => SwitchOptions.DefaultSearchLimit,
        };
        var resumeAt = new Option<string?>("--resume-at")
        {
            Description = "Resume the partitions whose positions cannot be placed at this time, such as 2025-11-04T02:00:00Z. The default zone is UTC.",
            HelpName = "TIME",
        };
        var by = NodeClient.By("The name to record in the cluster's events.");
        var command = new Command("switch-brokers", "Move the store to the configured Kafka brokers, such as a mirror. All nodes must be stopped.")
        {
            dryRun, fromStart, limit, resumeAt, by, config, set,
        };
        command.SetAction((parse, cancellation) =>
        {
            var options = new SwitchOptions
            {
                IsFromStart = parse.GetValue(fromStart),
                SearchLimit = parse.GetValue(limit),
                ResumeAtMs = TimeRangeOptions.Time(resumeAt.Name, parse.GetValue(resumeAt), LocalClock.Utc, DateTimeOffset.UtcNow.ToUnixTimeMilliseconds()),
                By = parse.GetValue(by)!,
            };
            var node = StoreCommands.Read(parse.GetValue(config), parse.GetValue(set) ?? []);
            return RunAsync(node, options, parse.GetValue(dryRun), parse.InvocationConfiguration.Output, parse.InvocationConfiguration.Error, cancellation);
        });
        HelpWithExamples.AddTo(command, """
            The command finds the last processed record of each position on the brokers, and lets the nodes resume after it. It writes nothing to Kafka.

            Examples:
              analytics store switch-brokers --dry-run --config drill.json
              analytics store switch-brokers --config /etc/analytics/production.json
            """);
        return command;
    }

    private static async Task<int> RunAsync(
        NodeOptions node, SwitchOptions options, bool isDryRun, TextWriter output, TextWriter error, CancellationToken stop)
    {
        if (options.SearchLimit < 1) throw new BadArgumentsException($"--search-limit must be at least 1, but is {options.SearchLimit}.");
        if (options is { IsFromStart: true, ResumeAtMs: not null }) throw new BadArgumentsException("Use either --from-start or --resume-at.");
        if (options.ResumeAtMs > DateTimeOffset.UtcNow.ToUnixTimeMilliseconds()) throw new BadArgumentsException("--resume-at must not be in the future.");
        await using var store = node.Store.Connect();
        var stored = await store.ReadSourcesAsync(stop).ConfigureAwait(false);
        using var planner = new SwitchPlanner(stored, node.ToKafkaClientOptions(), options, error.WriteLine, TimeProvider.System);
        var plan = await planner.PlanAsync(stop).ConfigureAwait(false);
        foreach (var line in Describe(plan, node.Kafka.BootstrapServers)) await output.WriteLineAsync(line).ConfigureAwait(false);

        if (plan.Change is { } change && !isDryRun)
        {
            var renewal = await store.SwitchBrokersAsync(change, stop).ConfigureAwait(false);
            foreach (var warning in renewal.Warnings) await output.WriteLineAsync($"Warning: {warning}").ConfigureAwait(false);
        }

        var conclusion = plan.Change is null ? "The store already belongs to these brokers. Nothing was changed."
            : isDryRun ? "This was a dry run. Nothing was changed."
            : "The store now belongs to these brokers. Configure them on every node, and start the nodes.";
        await output.WriteLineAsync(conclusion).ConfigureAwait(false);
        return CommandRoot.Done;
    }

    private static IEnumerable<string> Describe(SwitchPlan plan, string address)
    {
        var stored = plan.Stored;
        yield return $"Store:   group {stored.Group}, Kafka cluster {stored.ClusterId ?? "not recorded"}{AgeOf(stored.LastUsedMs)}";
        yield return $"Brokers: {address}, Kafka cluster {plan.ClusterId}";
        yield return "";
        var topics = plan.Partitions.GroupBy(partition => partition.Partition.Topic).Select(topic => (IReadOnlyList<string>)
        [
            topic.Key,
            Count(topic.Count(partition => partition.IsExact)),
            Count(topic.Count(partition => !partition.IsExact)),
            Count(topic.Sum(partition => partition.Backlog)),
            topic.Any(partition => partition.Deleted is null) ? "unknown" : Count(topic.Sum(partition => partition.Deleted!.Value)),
        ]);
        yield return Tables.Render(["topic", ">exact", ">approximate", ">to catch up", ">deleted"], topics).TrimEnd();
        yield return "";
        if (plan.RepeatCount > 0) yield return $"The brokers have {Count(plan.RepeatCount)} repeated records near the positions. The nodes skip them.";
        if (plan.DuplicateCount > 0)
            yield return $"Duplicates near the positions that the nodes do not skip: {Count(plan.DuplicateCount)}. Each counts as a record of its own.";
        if (plan.UnreadCount > 0)
            yield return $"Offsets after the searched ranges, in all partitions: {Count(plan.UnreadCount)}. Any repeats of the mirror there count twice.";
        foreach (var warning in plan.Warnings) yield return $"Warning: {warning}";
    }

    private static string AgeOf(long? lastUsedMs) => lastUsedMs is not { } usedMs ? ""
        : $", last used {RecordTimestamp.Format(usedMs)} ({Tables.Span((DateTimeOffset.UtcNow.ToUnixTimeMilliseconds() - usedMs) / 1_000.0)} ago)";

    private static string Count(long number) => number.ToString("#,0", CultureInfo.InvariantCulture);
}
