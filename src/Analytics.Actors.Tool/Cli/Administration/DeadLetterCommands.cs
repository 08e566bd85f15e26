using System.CommandLine;
using System.Globalization;
using System.Text;
using System.Text.Json.Nodes;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Hosting.Administration;
using Analytics.Actors.Node.Http.Contract;
using Analytics.Actors.Tool.Terminal;
using static Analytics.Actors.Tool.Terminal.Tables;

namespace Analytics.Actors.Tool.Cli.Administration;

/// <summary>The <c>dead-letters list, show, replay, discard</c> commands.</summary>
internal sealed class DeadLetterCommands(CliContext context)
{
    // The maximum number of payload bytes in the human-readable output.
    private const int ShownMax = 2_000;

    // The number of ids that a line of a receipt shows.
    private const int IdsMax = 10;

    private const int GroupsMax = 20;

    // A replay lasts as long as its module calls.
    private static readonly TimeSpan CommandTimeout = TimeSpan.FromDays(7), ProgressInterval = TimeSpan.FromSeconds(10);

    public Command Command()
    {
        var command =
            new Command("dead-letters", "Inspect, replay or discard dead letters: unusable records and failed module calls.")
        {
            List(), Show(),
            AdminCommand("replay", ApiRoutes.DeadLetters.Replay,
                "Process records again, and repeat failed calls and their skipped dependents with the current code."),
            AdminCommand("discard", ApiRoutes.DeadLetters.Discard, "Close dead letters without processing them. They remain readable."),
        };
        HelpWithExamples.AddTo(command, """
            Examples:
              analytics dead-letters list --reason wrong-type --since 2h
              analytics dead-letters show 3-17
              analytics dead-letters replay 3-17 3-18
              analytics dead-letters replay --topic SCHEDULE-CAR-ORDER --reason no-id
              analytics dead-letters replay --module load_prediction
              analytics dead-letters discard --until 2025-11-04T00:00:00+08:00 --by oncall

            A dead letter's id consists of its shard and its sequence number in that shard. You can send these commands to any node,
            which forwards them to the shard's owner. "dead-letters show" reports whether a replay is possible. The results of replayed calls are
            uploaded as recomputed results. Ctrl-C stops the calls, and the same command continues with the remaining ones.
            """);
        return command;
    }

    private Command List()
    {
        var filter = new Filter("100");
        var state = new Option<string>(
            "--state") { Description = "Filter by state: open, replayed, discarded or all.", DefaultValueFactory = _ => "open" };
        state.AcceptOnlyFromAmong("open", "replayed", "discarded", "all");
        var after = new Option<string?>(
            "--after") { Description = "List only dead letters older than this id. Use it for paging.", HelpName = "ID" };
        var command = new Command(
            "list", "List the dead letters of the whole cluster, newest first. Failed calls are also grouped by module and error.") { state, after };
        filter.AddTo(command);
        var view = new ApiView(context, command, isWatched: false);
        command.SetAction((parse, cancellation) =>
        {
            var limit = filter.Limit(parse) ?? 100;
            var route = filter.AddTo(ApiRoutes.DeadLetters.List, parse).With("state", parse.GetValue(state)).With("limit", limit)
                .With("after", parse.GetValue(after));
            var grouping = filter.AddTo(ApiRoutes.DeadLetters.Groups, parse).With("state", parse.GetValue(state));
            List<CallGroupView> groups = [];
            return view.ShowAsync(
                parse, async (node, stop) =>
                {
                    if (await node.GetAsync(route, stop).ConfigureAwait(false) is not { } deadLetters) return null;
                    if (!view.AsJson(parse) && parse.GetValue(after) is null)
                        groups = await node.GetAsync(grouping, stop).ConfigureAwait(false) ?? [];
                    return deadLetters;
                },
                deadLetters => groups.Count == 0 ? Table(deadLetters, parse.GetValue(state)!, limit)
                    : deadLetters.Count > 0 ? $"{Table(deadLetters, parse.GetValue(state)!, limit)}\n\n{Table(groups)}" : Table(groups),
                cancellation);
        });
        return command;
    }

    private Command Show()
    {
        var id = new Argument<string>("ID") { Description = "Dead letter id, such as 3-17." };
        var command = new Command("show", "Show one dead letter, its payload, and whether it can be replayed.") { id };
        var view = new ApiView(context, command, isWatched: false);
        command.SetAction((parse, cancellation) => view.ShowAsync(parse, RouteOf(parse.GetValue(id)!), Describe, cancellation, isVerbatim: true));
        return command;
    }

    /// <summary>
    /// Builds the replay or discard command. It exits with 0 if all selected dead letters were handled. Otherwise it prints the reasons and
    /// exits with 1.
    /// </summary>
    private Command AdminCommand(string what, PostRoute<DeadLetterOrder, ReceiptView> route, string description)
    {
        var ids = new Argument<string[]>("ID")
        {
            Description = "Dead letter ids, such as 3-17. Omit them to select open dead letters with filters or --all.",
            Arity = ArgumentArity.ZeroOrMore,
        };
        var filter = new Filter("1000 records, and all failed calls");
        var all = new Option<bool>("--all") { Description = "Select all open dead letters." };
        var by = NodeClient.By("Operator name to record in the log and in the dead letter.");
        var command = new Command(what, description) { ids, all, by };
        var withHandler = new Option<bool>("--with-handler") { Description = "Also replay the calls of modules with a batch handler, and call the handler." };
        if (what == "replay") command.Add(withHandler);
        filter.AddTo(command);
        var view = new ApiView(context, command, isWatched: false, CommandTimeout);
        command.SetAction((parse, cancellation) =>
        {
            var named = (parse.GetValue(ids) ?? []).Select(Id).ToList();
            var given = filter.Given(parse);
            var limit = filter.Limit(parse);
            if (named.Count > 0 && (given.Count > 0 || parse.GetValue(all)))
                throw new BadArgumentsException($"\"dead-letters {what}\" accepts either ids or filters, not both.");
            if (named.Count == 0 && given.Count == 0 && !parse.GetValue(all))
                throw new BadArgumentsException(
                    $"\"dead-letters {what}\" requires ids, a filter (--topic, --reason, --module, --station, --since, --until) or --all.");
            var body = new DeadLetterOrder(parse.GetValue(by)!, named.Count > 0 ? named : null, parse.GetValue(all))
            {
                Topic = given.GetValueOrDefault("topic"), Reason = given.GetValueOrDefault("reason"), Module = given.GetValueOrDefault("module"),
                Station = given.GetValueOrDefault("station"), Since = given.GetValueOrDefault("since"), Until = given.GetValueOrDefault("until"),
                Limit = limit, WithHandler = parse.GetValue(withHandler),
            };
            var error = parse.InvocationConfiguration.Error;
            return view.ShowAsync(parse, (node, stop) => PostAsync(node, route, body, error, stop), DescribeReceipt, cancellation, receipt =>
            {
                foreach (var line in view.AsJson(parse) ? [] : ProblemsOf(receipt)) error.WriteLine(Visible(line));
                return receipt.Refused.Count == 0 ? CommandRoot.Done : CommandRoot.Failed;
            });
        });
        return command;
    }

    private async Task<ReceiptView?> PostAsync(
        NodeClient node, PostRoute<DeadLetterOrder, ReceiptView> route, DeadLetterOrder body, TextWriter error, CancellationToken cancellation)
    {
        var response = node.PostAsync(route, body, cancellation);
        var progress = ProgressLine.ForStderr(error);
        while (context.IsRedrawn && await Task.WhenAny(response, Task.Delay(ProgressInterval, context.Time, default)).ConfigureAwait(false) != response)
        {
            var groups = await node.GetAsync(ApiRoutes.DeadLetters.Groups, cancellation).ConfigureAwait(false) ?? [];
            progress.Report(() => $"{groups.Sum(group => group.Calls)} calls are still open.");
        }

        progress.Clear();
        await ((Task)response).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (response.IsCanceled || (node.Status is null && node.HasWaited))
            await error.WriteLineAsync($"The request has no response. {FailedCallRun.RepeatAdvice}").ConfigureAwait(false);
        return await response.ConfigureAwait(false);
    }

    private static string Ids(IReadOnlyList<string> ids) => string.Join(", ", ids.Take(IdsMax)) + (ids.Count > IdsMax ? $" and {ids.Count - IdsMax} more" : "");

    private static IEnumerable<string> ProblemsOf(ReceiptView receipt)
    {
        // Errors often name their station, so many similar reasons are shown once.
        var isLong = receipt.Refused.Count > IdsMax;
        foreach (var alike in receipt.Refused.GroupBy(refusal => isLong ? $"{CallDetails.ErrorHashOf(refusal.Why, "")}" : $"{refusal}"))
            yield return $"{Ids([.. alike.Select(refusal => refusal.Letter)])}: {alike.First().Why}";
        if (receipt.Unlisted > 0) yield return $"{receipt.Unlisted} more calls are still open. Run: analytics dead-letters list";
        foreach (var warning in receipt.Warnings ?? []) yield return $"Warning: {warning}";
    }

    private static string Table(List<CallGroupView> groups) => Render(
        ["module", "calls", "stations", "?first record", "?last record", "example", "error…"],
        groups.Take(GroupsMax).Select(group => (IReadOnlyList<string>)
        [
            group.Module, $"{group.Calls}", $"{group.Stations}", Time(group.From), Time(group.To), group.Example,
            group.Detail.StartsWith($"{group.Module}: ", StringComparison.Ordinal) ? group.Detail[(group.Module.Length + 2)..] : group.Detail,
        ])) + (groups.Count > GroupsMax ? "\nSmaller groups are not shown. Select them with --module, --station or --since." : "");

    /// <summary>Returns the route of one dead letter.</summary>
    public static GetRoute<DeadLetterDetailsView> RouteOf(string id) => ApiRoutes.DeadLetters.Show.For(Id(id));

    private static string Id(string text) =>
        Core.DeadLetterId.TryParse(text, out var id)
        ? id.ToString()
        : throw new BadArgumentsException($"\"{text}\" is not a dead letter id. An id has the form SHARD-NUMBER, such as 3-17.");

    private static string DescribeReceipt(ReceiptView receipt)
    {
        var done = receipt.Done;
        return $"{done.Count} {receipt.State}{(done.Count > 0 ? ": " + Ids(done) : "")}"
            + (receipt.More ? "\nMore dead letters match. Repeat the command or increase --limit." : "");
    }

    private static string Table(List<DeadLetterView> deadLetters, string state, int limit) => deadLetters.Count == 0
        ? state == "all" ? "No dead letters." : $"No {state} dead letters."
        : Render(
            ["id", "written", "?state", "topic…", "?position", "station…", "reason", "detail…"],
            deadLetters.Select(deadLetter => (IReadOnlyList<string>)
            [
                Text(deadLetter.Id), FormatTime(deadLetter.Timestamp), Text(deadLetter.State), Text(deadLetter.Topic),
                $"{deadLetter.Partition}:{deadLetter.Offset}.{deadLetter.Index}",
                Text(deadLetter.Station), Text(deadLetter.Reason), deadLetter.Detail,
            ]))
        + (deadLetters.Count == limit ? $"\nTo list older dead letters, add --after {deadLetters[^1].Id}" : "");

    private static string Describe(DeadLetterDetailsView deadLetter)
    {
        var text = new StringBuilder();
        void Line(string name, string value) => text.Append(CultureInfo.InvariantCulture, $"{name,-10} {value}\n");
        var changed = deadLetter.ChangedBy is { } by ? $" by {by} at {FormatTime(deadLetter.Changed)}" : "";
        Line("id", $"{deadLetter.Id}, {deadLetter.State}{changed}");
        Line("source",
            $"{deadLetter.Topic} partition {deadLetter.Partition} offset {deadLetter.Offset} item {deadLetter.Index} "
            + $"(incarnation {deadLetter.Incarnation}), timestamp {FormatTime(deadLetter.RecordTimestamp)}");
        if (deadLetter.Station is { } station) Line("station", Visible(Text(station)));
        Line("reason", $"{deadLetter.Reason}: {Visible(Text(deadLetter.Detail))}");
        Line("written", FormatTime(deadLetter.Timestamp));
        if (deadLetter.ReplayOf is { } replayed) Line("replay of", replayed);
        Line("replay", deadLetter.NotReplayable is { } why ? $"cannot be replayed: {why}" : "possible");
        if (deadLetter.Module is { } module)
        {
            if (deadLetter.Input is not { } input) return $"{text}calls      {deadLetter.Calls}";
            if (deadLetter.Version is { } version) Line("version", Visible(version));
            if (deadLetter.BatchId is { } batch) Line("batch", Visible(batch));
            if (deadLetter.Causes is { Count: > 0 } causes) Line("caused by", string.Join(", ", causes));
            if (deadLetter.Snapshot is not null) Line("debug", HelpText.AsTyped($"analytics modules try {module} --dead-letter {deadLetter.Id}"));
            var title = deadLetter.Snapshot is null ? "Input, without the result of the failed dependency" : "Input";
            return $"{text}\n{title}\n{ModuleCommands.Summarize(input)}"
                + (deadLetter.PrivateState is JsonObject state ? $"\n\nPrivate state\n{ModuleCommands.Summarize(state)}" : "");
        }

        var bytes = deadLetter.Bytes.ToArray();
        Line("payload",
            $"{deadLetter.Holds}, {deadLetter.Length} bytes, "
                + $"crc32c {deadLetter.Crc32c}"
                + (bytes.Length < deadLetter.Length ? $"; truncated to the first {bytes.Length} bytes" : ""));
        if (bytes.Length == 0) return text.ToString().TrimEnd();
        text.Append('\n').Append(Visible(Encoding.UTF8.GetString(bytes, 0, Math.Min(bytes.Length, ShownMax)), keepLines: true));
        if (bytes.Length > ShownMax)
            text.Append(CultureInfo.InvariantCulture, $"\n... {bytes.Length - ShownMax} more bytes (use --json to see them)");
        return text.ToString();
    }

    private static string FormatTime(long? ms) => ms is null or 0 ? "-" : Time(ms);

    /// <summary>The options that select dead letters.</summary>
    private sealed class Filter(string limitDefault)
    {
        private readonly IReadOnlyList<Option<string?>> options =
        [
            new("--topic") { Description = "Filter by source topic." },
            new("--reason") { Description = "Filter by reason, such as not-json, no-id, wrong-type or call-failed." },
            new("--module") { Description = "Select the failed and skipped calls of this module." },
            new("--station") { Description = "Filter by station id, for dead letters whose station is known." },
            new("--since")
            {
                Description = "Select dead letters written at or after this time: a timestamp such as 2025-11-04T10:00:00+08:00 (UTC if it has no offset), "
                    + "or a duration before now such as 2h.",
                HelpName = "TIME",
            },
            new("--until") { Description = "Select dead letters written before this time. The format is the same as for --since.", HelpName = "TIME" },
        ];
        private readonly Option<int?> limit = new(
            "--limit") { Description = $"Maximum number of dead letters, 1 to 10000. [default: {limitDefault}]" };

        public void AddTo(Command command)
        {
            foreach (var option in (IEnumerable<Option>)[.. options, limit]) command.Add(option);
        }

        /// <summary>Returns the specified filters under their API names.</summary>
        public Dictionary<string, string> Given(ParseResult parse) =>
            options.Where(option => parse.GetValue(option) is not null).ToDictionary(option => option.Name[2..], option => parse.GetValue(option)!);

        public GetRoute<T> AddTo<T>(GetRoute<T> route, ParseResult parse) => Given(parse).Aggregate(route, (query, one) => query.With(one.Key, one.Value));

        public int? Limit(ParseResult parse)
        {
            var most = parse.GetValue(limit);
            OptionRange.Require("--limit", most, 10_000);
            return most;
        }
    }
}
