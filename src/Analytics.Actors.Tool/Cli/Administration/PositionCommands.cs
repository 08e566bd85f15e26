using System.CommandLine;
using System.Globalization;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Http.Contract;
using static Analytics.Actors.Tool.Terminal.Tables;

namespace Analytics.Actors.Tool.Cli.Administration;

/// <summary>The <c>positions show</c> and <c>positions set</c> commands.</summary>
internal sealed class PositionCommands(CliContext context)
{
    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(60);

    private const string RewindWarning =
        "Warning: if this moves the position back, the records are processed again, but the stations' windows do not go back in time.\n"
        + "The new uploads have the batch_id and revision of the originals, and results computed from today's windows.\n"
        + "They carry \"reprocessed\": true. A consumer that stores uploads by batch_id should skip them.";

    public Command Command() => new("positions", "Show or reset the offsets at which topics are read.") { Show(), Set() };

    private Command Show()
    {
        var command = new Command("show",
            "Show the read offsets and gaps of source topics and shard logs. For a partition that no node reads, show the stored offset.");
        var view = new ApiView(context, command, isWatched: false, RequestTimeout);
        command.SetAction((parse, cancellation) => view.ShowAsync(parse, ApiRoutes.Sources.Positions.With("limit", ListLimit.Largest), lines => Render(
            ["topic…", ">partition", ">next", "?>end", ">lag", "?>incarnation", "state"],
            lines.Select(line => (IReadOnlyList<string>)
            [
                Text(line.Topic), Text(line.Partition), Text(line.Next), Text(line.End), Text(line.Lag),
                Text(line.Incarnation), State(line),
            ])), cancellation));
        return command;
    }

    private Command Set()
    {
        var topic = new Argument<string>("TOPIC") { Description = "Source topic." };
        var to = new Option<string>("--to")
        {
            Description = $"New position: {PositionText.Form}. A time selects the first record at or after it. "
                + "A time without an offset is in the pipeline's time zone.",
            Required = true,
        };
        var partition = new Option<string>("--partition") { Description = "The number of the partition to change, or \"all\".", Required = true };
        var by = NodeClient.By("Operator name to record with the change.");
        var command = new Command(
            "set", "Reset the read offsets of a source topic while the nodes are running.") { topic, to, partition, by };
        var view = new ApiView(context, command, isWatched: false, RequestTimeout);
        command.SetAction((parse, cancellation) =>
        {
            if (!PositionText.TryRead(parse.GetValue(to)!, Core.Times.LocalClock.Utc, out var place))
                throw new BadArgumentsException($"--to {parse.GetValue(to)}: The value must be {PositionText.Form}.");
            var isOne = int.TryParse(parse.GetValue(partition), CultureInfo.InvariantCulture, out var number);
            if (!isOne && parse.GetValue(partition) != "all")
                throw new BadArgumentsException($"--partition {parse.GetValue(partition)}: The value must be a number or \"all\".");
            if (place.Kind != StartKind.Latest) parse.InvocationConfiguration.Error.WriteLine(RewindWarning);
            var choice = isOne ? new PartitionChoice(number) : new PartitionChoice("all");
            var body = new PositionOrder(parse.GetValue(topic)!, choice, parse.GetValue(to)!, parse.GetValue(by));
            return view.ShowAsync(
                parse, (node, stop) => node.PostAsync(ApiRoutes.Sources.SetPosition, body, stop), lines => string.Join('\n', lines.Select(line =>
                $"{line.Topic}[{line.Partition}] resumes at offset {line.Next}{(line.From is { } from ? $" instead of {from}" : "")} "
                    + $"(incarnation {line.Incarnation}).")), cancellation);
        });
        HelpWithExamples.AddTo(command, """
            The nodes that read the topic seek to the new offsets within seconds. The change is recorded with the operator name and the time.
            Moving forward skips the records in between. Moving backward reprocesses them with the stations' current windows.
            The resulting uploads reuse the original batch_id and carry "reprocessed": true.

            Examples:
              analytics positions set SCHEDULE-CAR-ORDER --partition 3 --to earliest
              analytics positions set SCHEDULE-CAR-ORDER --partition all --to 2025-11-04
            """);
        return command;
    }

    private static string State(PositionView line)
    {
        var gap = line.Gap is { } found ? $"{Time(found.At)}: {Offset(found.From)} to {Offset(found.To)}, {found.Reason}" : "";
        if (line.Stopped is { } stopped) return $"STOPPED: {stopped}";
        if (line.Wanted) return $"reset pending: {gap}";
        return gap.Length > 0 ? $"gap {gap}" : line.Here ? $"read by {line.Node}" : "stored offset";

        static string Offset(long? offset) => offset is null ? "?" : $"{offset}";
    }
}
