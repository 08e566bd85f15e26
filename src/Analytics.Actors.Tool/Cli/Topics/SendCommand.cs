using System.CommandLine;
using Analytics.Actors.Core.Records.Timestamps;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Tracing;
using Analytics.Actors.Tool.RecordFiles;
using Analytics.Actors.Tool.RecordFiles.Logs;
using Analytics.Actors.Tool.Topics;

namespace Analytics.Actors.Tool.Cli.Topics;

/// <summary>The <c>send</c> command: produces records from a file or a pipe to Kafka.</summary>
internal sealed class SendCommand
{
    private readonly Argument<string[]> arguments = new("TOPIC FILE")
    {
        Description = "Target topic and input file. Use - for standard input. "
            + "Omit the topic if the records specify their own, or if the columns of a table identify it. "
            + "OCPP logs may be several files or a folder.",
        Arity = ArgumentArity.OneOrMore,
    };
    private readonly Option<string> form =
        new("--as")
        {
            Description = "Input format: values (JSON values), records (saved records with metadata) or lines (one value per line, JSON or not). "
                + "[default: detected from the first value]",
            HelpName = "FORMAT",
        };
    private readonly Option<string?> key = new("--record-key")
    {
        Description = "Key for records that have none. [default: the station id, if the topic is keyed]",
        HelpName = "TEXT",
    };
    private readonly Option<int?> create =
        new("--create") { Description = "Create the topic with this many partitions if it does not exist.", HelpName = "PARTITIONS" };
    private readonly Option<bool> now = new("--now") { Description = "Use the current time as the timestamp of every record." };
    private readonly Option<bool> warm = new(
        "--warm") { Description = "Send the records as history. Nodes fill their windows and call no module." };
    private readonly Option<string?> encoding = CommandRoot.EncodingOption();
    private readonly FollowOptions following = new();

    public Command Command()
    {
        var command = new Command("send", "Send records from a file or a pipe to Kafka.")
        {
            arguments, form, encoding, key, create, now, warm, following.Follow, following.Position, following.WarmStart, following.BeginWith,
        };
        TableOptions.AddTo(command);
        var kafka = new KafkaTargetOptions(command);
        form.AcceptOnlyFromAmong("values", "records", "lines");
        // The argument after the topic is a file, which the shell completes itself.
        arguments.CompletionSources.Add(context => context.ParseResult.GetResult(arguments) is { } given
            && given.Tokens.Count > Math.Min(1, context.WordToComplete.Length)
            ? [] : KafkaTargetOptions.Names(KafkaTarget.TopicNames));
        command.SetAction((parse, cancellation) => RunAsync(parse, kafka, cancellation));
        HelpWithExamples.AddTo(command, """
            Examples:
              analytics send SCHEDULE-CAR-ORDER order.json
              jq -c '.[]' orders.json | analytics send SCHEDULE-CAR-ORDER -
              analytics send recorded.jsonl --now
              analytics send history.csv --warm
              analytics send ocpp-frames steve.log --follow

            The input contains either JSON values or saved records; the first value determines which. A value can span several lines
            and is sent byte for byte. A saved record (a line from "analytics records", kcat -J or a similar tool) is sent to the topic
            that it specifies, with its key, headers and timestamp.

            The input can also be a CSV, Excel or Parquet table whose columns are named as the topic's fields. Its rows are sent in the
            order of their event times, which become their Kafka timestamps.

            An OCPP log, and a table with a column of OCPP frames, give one record per frame. The charger id is its key, and the
            time of the log entry is its Kafka timestamp.
            """);
        return command;
    }

    private async Task<int> RunAsync(ParseResult parse, KafkaTargetOptions kafka, CancellationToken cancellation)
    {
        var given = parse.GetValue(arguments)!;
        var topic = given.Length > 1 ? given[0] : null;
        var files = given.Length > 1 ? given[1..] : given;
        var isFollowing = parse.GetValue(following.Follow);
        if (Array.Find(files, file => file != "-" && !Path.Exists(isFollowing ? FollowOptions.NewestOf(file) : file)) is { } missing)
        {
            throw new BadArgumentsException(
                $"File {missing} was not found.{(topic is null ? " After a topic, specify a file, or - for standard input." : "")}");
        }

        if (parse.GetValue(create) is < 1 or > 10_000)
            throw new BadArgumentsException($"--create {parse.GetValue(create)}: The number of partitions must be between 1 and 10000.");
        var request = new SendRequest(
            topic, string.Join(", ", files), FormOf(parse.GetValue(form)), parse.GetValue(key), parse.GetValue(create), parse.GetValue(now),
            parse.GetValue(warm));
        var settings = TableOptions.Read(parse, parse.GetValue(encoding), topic, cancellation);
        following.Check(parse, request, settings);
        if (isFollowing)
        {
            using var target = await FindAsync().ConfigureAwait(false);
            return await following.RunAsync(parse, target, request, settings).ConfigureAwait(false);
        }

        var detectsFormat = request.Form == RecordedForm.ByForm;
        var paths = detectsFormat ? RecordInput.Expand(files, settings).ConvertAll(file => file.Path) : [.. files];
        if (paths.Count > 1 && !detectsFormat) throw new BadArgumentsException("--as applies to one file. Send the files one by one.");
        // Waiting for standard input must not delay an interruption.
        using var input = await Task.Run(() => new SendInput(paths[0], settings.Encoding, detectsFormat, settings), cancellation)
            .WaitAsync(cancellation).ConfigureAwait(false);
        var values = () => new RecordedLines(request.Name, topic, request.Form, isSent: true).Read(input.Open());
        // Validate the whole file first, so that an error on the last line is found before the first record is sent.
        var topics = paths is not [not "-"] || !input.IsJson ? [] : Check(request, values());
        using var found = await FindAsync().ConfigureAwait(false);
        using var table = paths.Count > 1
            ? FrameRecords.Read(
                found.Pipeline, paths, FileRecords.TopicOfLogs(found.Pipeline, request.Name, settings), settings, input.File)
            : input.IsJson ? null : ReadFile(found, input, settings);
        if (table is FrameRecords && request.Key is not null) throw request.KeyOfLog();
        if (table is null && !input.IsJson) topics = Check(request, values());
        var records = table is null ? values : () => Rows(table, request, found, settings.Error);
        if (table?.Count == 0) throw new BadArgumentsException($"{request.Name} contains no records.");
        using var sending = new SendSession(found, request, parse.InvocationConfiguration.Output, settings.Error);
        return await sending.RunAsync(table is null ? topics : [table.Topic], records, cancellation).ConfigureAwait(false);

        Task<KafkaTarget> FindAsync() => kafka.FindAsync(parse, "analytics-send", cancellation);
    }

    private static IFileRecords? ReadFile(KafkaTarget target, SendInput input, FileSettings settings)
    {
        var records = FileRecords.Read(target.Pipeline, input.File!, input.Format, settings, []);
        (records as FrameRecords)?.Complete();
        return records;
    }

    private static RecordedForm FormOf(string? text) => text switch
    {
        null => RecordedForm.ByForm,
        "values" => RecordedForm.Values,
        "records" => RecordedForm.Records,
        _ => RecordedForm.Lines,
    };

    // The station is the key of a row, so that the rows of a station share a partition and keep their order.
    private static IEnumerable<RecordedLine> Rows(IFileRecords table, SendRequest request, KafkaTarget target, TextWriter error)
    {
        var retainedFromMs = DateTimeOffset.UtcNow.AddDays(-7).ToUnixTimeMilliseconds();
        if (!request.IsNow && table.Records().First().TimestampMs is { } firstMs && firstMs < retainedFromMs)
        {
            error.WriteLine(
                $"The first row is from {RecordTimestamp.Format(firstMs)}. Brokers delete records that are older than the topic's retention.ms "
                + "(7 days by default) within minutes. Keep the nodes running while you send, or pass --now.");
        }

        // Only the key of a frame names its charger.
        var hasOtherKey = table is TableRecords
            && (request.Key is not null || target.Pipeline.FindKafkaTopic(table.Topic) is { Keyed: true });
        return hasOtherKey ? table.Records().Select(row => row with { Key = null }) : table.Records();
    }

    // Validates the records and returns their topics.
    private static IReadOnlyCollection<string> Check(SendRequest request, IEnumerable<RecordedLine> records)
    {
        var count = 0;
        var topics = new SortedSet<string>(StringComparer.Ordinal);
        foreach (var record in records)
        {
            if (!record.IsRecord) continue;
            topics.Add(record.Topic ?? throw request.NoTopic(record));
            count++;
        }

        return count > 0 ? topics : throw new BadArgumentsException($"{request.File} contains no records.");
    }
}
