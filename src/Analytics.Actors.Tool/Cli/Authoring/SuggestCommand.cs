using System.CommandLine;
using System.Text;
using System.Text.Json.Nodes;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Kafka;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Texts;
using Analytics.Actors.Node.Tracing;
using Analytics.Actors.Tool.Authoring;
using Analytics.Actors.Tool.Cli.Administration;
using Analytics.Actors.Tool.Cli.Topics;
using Analytics.Actors.Tool.RecordFiles;
using Analytics.Actors.Tool.RecordFiles.Logs;
using Analytics.Actors.Tool.Suggest;
using Analytics.Actors.Tool.Suggest.Ocpp;
using Analytics.Actors.Tool.Suggest.Sessions;
using Analytics.Actors.Tool.Terminal;

namespace Analytics.Actors.Tool.Cli.Authoring;

/// <summary>The <c>config suggest</c> command: generates a topic declaration from sample records.</summary>
internal sealed class SuggestCommand
{
    private const int DefaultLimit = 2_000;
    private const string DefaultOcppTopic = "ocpp-frames";

    private readonly Argument<string> source = new(
        "TOPIC or FILE") { Description = "Kafka topic, or a file or folder of records in a format that \"trace\" reads." };
    private readonly Option<string?> topic = new("--topic")
    {
        Description = "Topic name, if the file specifies none or several. "
            + $"[default: {DefaultOcppTopic} for an OCPP log, {SessionFile.DefaultTopic} for sessions]",
        HelpName = "NAME",
    };
    private readonly Option<int?> limit = new("--limit")
    {
        Description = $"Number of latest records to sample. [default: {DefaultLimit}, or 50000 rows of sessions]",
    };
    private readonly Option<string?> write = new("--write")
    {
        Description = "Add the declaration to this pipeline file, and print only a summary. The file is created if it does not exist.",
        HelpName = "FILE",
    };
    private readonly Option<string?> sites = new("--sites")
    {
        Description = "Table of chargers and their sites. --write adds it to the pipeline as fleet.chargers.", HelpName = "FILE",
    };
    private readonly Option<string?> encoding = CommandRoot.EncodingOption();
    private readonly SessionOptions columns = new();

    public Command Command()
    {
        var command = new Command("suggest", "Generate a topic declaration from sample records, and preview the windows of three stations.")
        {
            source, topic, limit, write, sites, encoding,
        };
        columns.AddTo(command);
        var kafka = new KafkaTargetOptions(command);
        TableOptions.AddTo(
            command, "Time zone of your stations, such as Europe/Berlin or +01:00. --write sets it as the pipeline's timeZone. "
            + "[default: the file's timeZone, else detected from the records, else UTC]");
        command.SetAction(async (parse, cancellation) =>
        {
            OptionRange.Require(limit.Name, parse.GetValue(limit), int.MaxValue);
            var given = parse.GetValue(source)!;
            var zone = TableOptions.ReadZone(parse);
            var target = parse.GetValue(write) is { } file ? new SuggestedPipeline(file) { ChargersFile = parse.GetValue(sites) } : null;
            if (parse.GetValue(sites) is { } table) FleetKey.Check(table);
            var isFile = given == "-" || File.Exists(given) || IsFolderOfRecords(given);
            var sampled = isFile
                ? OfFile(parse, kafka.PipelineFile(parse), given, target)
                : await OfKafkaAsync(parse, kafka, given, cancellation).ConfigureAwait(false);
            var pipeline = sampled.Pipeline;
            var name = sampled.Topic;
            var inEffect = zone ?? (target is null ? pipeline.TimeZone : target.Zone);
            var (suggested, found, ownZone) = Suggest(parse, sampled, inEffect, target is null && zone is null, target);
            var output = parse.InvocationConfiguration.Output;
            await output.WriteLineAsync($"{(target is null ? suggested.Sections : Findings(suggested))}\n").ConfigureAwait(false);
            foreach (var (declaration, input) in target is null ? suggested.Inputs : suggested.Inputs.Take(1))
            {
                var fields = JsonNode.Parse(input.ToJson(), documentOptions: new() { MaxDepth = 128 })!.AsObject();
                fields.Remove("_data_quality");
                var title = $"Window of station {Tables.Visible(input.Station)}{(suggested.Names.Count > 1 ? $" in {declaration}" : "")}";
                await output.WriteLineAsync($"{title}\n{ModuleCommands.Summarize(fields, "")}\n").ConfigureAwait(false);
            }

            if (suggested.Summary.Count > 0)
                await output.WriteLineAsync($"{string.Join('\n', suggested.Summary.Select(line => Tables.Visible(line)))}\n")
                    .ConfigureAwait(false);
            var report = target?.Write(name, suggested, zone, found)
                ?? DescribeUnwritten(suggested, zone ?? pipeline.TimeZone, zone is not null, found, ownZone);
            if (target is null && parse.GetValue(sites) is { } chargers)
                report += $"\nFor the sites, add this key. Its path is relative to the pipeline file.\n  {FleetKey.Entry(chargers)}";
            if (sampled.Sessions is not null && TableOptions.Given(parse).ToList() is [_, ..] needed)
                report += $"\nThe pipeline does not store how a file is read. Pass {string.Join(" and ", needed)} to each command that reads this file.";
            if (parse.GetValue(write) is { } written)
                report += $"\nReview the comments in {written}. Then run:\n  {NextCommand(parse, written, isFile, name, suggested)}";
            await output.WriteLineAsync(HelpText.AsTyped(report)).ConfigureAwait(false);
            return CommandRoot.Done;
        });
        HelpWithExamples.AddTo(command, """
            Examples:
              analytics config suggest METERS
              analytics config suggest METERS --write pipeline.json
              analytics config suggest saved.jsonl --topic METERS
              analytics config suggest steve.log --write pipeline.json --time-zone +01:00
              analytics config suggest sessions.xlsx --write pipeline.json --station "CP ID"

            Comments in the declaration describe what the samples contain and what is uncertain. For OCPP and for sessions, the command
            also prints the shipped modules that need no other data. --write adds them, unless the file has modules.
            """);
        return command;
    }

    /// <summary>
    /// Returns the comments on whole declarations, and the comments that mark a guess. The report prints the advice itself.
    /// </summary>
    private static string Findings(SuggestedTopic suggested) => string.Join('\n', suggested.Text.Split('\n')
        .Where(line => line.StartsWith("    // ", StringComparison.Ordinal) || line.Contains("Uncertain", StringComparison.Ordinal))
        .Select(line => line.Trim().TrimStart('/', ' ')).Except(suggested.Advice.Select(advice => advice.Text)));

    /// <summary>
    /// Returns the command that uses the written pipeline with the same input. Only the records of a topic need a running node.
    /// </summary>
    private string NextCommand(ParseResult parse, string pipelineFile, bool isFile, string name, SuggestedTopic suggested)
    {
        var pipeline = CommandText.Quote(pipelineFile);
        if (!isFile) return $"analytics config plan {pipeline}\n  analytics config apply {pipeline}";
        var forecast = suggested.SessionPower is null ? null : suggested.Modules(declaration => declaration)[0].Name;
        var canEvaluate = forecast is not null
            && ConfigurationFile.ReadPipeline(pipelineFile).Configuration?.Modules.ContainsKey(forecast) == true;
        var command = canEvaluate ? $"evaluate --module {forecast}" : suggested.OcppViews.Count > 0 ? "report" : "trace";
        var options = TableOptions.Given(parse).Select(option => $" {option} {CommandText.Quote(parse.GetValue<string>(option)!)}");
        return $"analytics {command} --records {CommandText.Quote(parse.GetValue(source)!)} --pipeline {pipeline}"
            + (parse.GetValue(topic) is null ? "" : $" --topic {CommandText.Quote(name)}") + string.Concat(options);
    }

    private int SampleSize(ParseResult parse) => parse.GetValue(limit) ?? DefaultLimit;

    // A folder of another kind may have the name of a topic.
    private static bool IsFolderOfRecords(string path) =>
        Directory.Exists(path) && (ParquetFolder.FirstFile(path) is not null || !TopicReader.IsTopicName(path) || LogPaths.HasLogs(path));

    /// <param name="inEffect">The zone of the pipeline, or null if the sample determines it.</param>
    /// <param name="mayDiffer">True if the declarations may set a zone of their own, because nobody has chosen the pipeline's zone for
    /// them.</param>
    private (SuggestedTopic Topic, PipelineZone? Found, bool HasOwnZone) Suggest(
        ParseResult parse, Sampled sampled, LocalClock? inEffect, bool mayDiffer, SuggestedPipeline? target)
    {
        if (sampled.Records.Count == 0) throw new BadArgumentsException($"{parse.GetValue(source)} contains no records to sample.");
        var settings = new SuggestionSettings
        {
            Taken = target?.TopicNames ?? [], Choices = columns.Read(parse), Sessions = sampled.Sessions, Log = sampled.Log,
            PartitionCount = sampled.PartitionCount, IsReadAlready = sampled.IsReadAlready, IdCase = target?.IdCase ?? sampled.Pipeline.IdCase,
        };
        var suggested = In(inEffect ?? sampled.Zone?.Zone ?? LocalClock.Utc);
        var found = sampled.Zone ?? suggested.Zone;
        // The preview must show the times that the written pipeline gives.
        if (inEffect is null) return (found is null || sampled.Zone is not null ? suggested : In(found.Zone), found, false);
        if (!mayDiffer || suggested.OcppViews.Count > 0 || SuggestedPipeline.DescribeConflict(inEffect, found).Length == 0)
            return (suggested, found, false);
        settings = settings with { OwnZone = found };
        return (In(inEffect), found, true);

        SuggestedTopic In(LocalClock clock) => SuggestedTopic.Of(sampled.Topic,
            sampled.Sessions?.InOrder(sampled.Sessions.Layout.NamedZone?.Zone ?? settings.OwnZone?.Zone ?? clock)
                .TakeLast(DefaultLimit).ToList()
                ?? sampled.Records, clock, settings);
    }

    private static string DescribeUnwritten(SuggestedTopic suggested, LocalClock zone, bool isGiven, PipelineZone? found, bool hasOwnZone)
    {
        List<string> lines = [];
        if (suggested.Modules(name => name) is [_, ..] modules) lines.Add($"{OcppModules.Offer(modules, suggested.Content)}\n");
        lines.Add((hasOwnZone && suggested.Text.Contains("\"timeZone\": ", StringComparison.Ordinal)
            ? $"The declaration sets its own \"timeZone\", because the current pipeline has \"{zone.Text}\"."
            : $"The declaration assumes \"timeZone\": \"{zone.Text}\", {(isGiven ? "as --time-zone specifies" : "as in the current pipeline")}.")
            + SuggestedPipeline.DescribeConflict(zone, found));
        lines.AddRange(suggested.Advice.Select(advice => advice.Text));
        lines.Add($"Review the declaration. Then add it to {(suggested.Source is null ? "\"topics\" in " : "")}your pipeline file, "
            + "or repeat this command with --write FILE.");
        return string.Join('\n', lines);
    }

    private Sampled OfFile(ParseResult parse, PipelineConfiguration pipeline, string file, SuggestedPipeline? target)
    {
        var settings = TableOptions.Read(parse, parse.GetValue(encoding), parse.GetValue(topic), CancellationToken.None);
        var paths = LogPaths.Expand(file, settings);
        using var opened = InputFile.Open(paths[0], settings.Encoding);
        var format = opened.Format(settings.Separator);
        // An existing declaration must not shape the sample from which a new declaration is generated.
        var undeclared = pipeline with
        {
            Topics = new Dictionary<string, TopicConfiguration>(), Sources = new Dictionary<string, SourceConfiguration>(),
            TimeZone = target is null ? pipeline.TimeZone : target.Zone ?? LocalClock.Utc,
        };
        if (FileRecords.FramesOf(opened, format, settings with { Error = TextWriter.Null }) is not null)
        {
            using var log = FrameRecords.Read(undeclared, paths, settings.Topic ?? DefaultOcppTopic, settings, opened);
            var local = PipelineZone.OfLogs([log.Zone], [log]);
            return new Sampled(pipeline, log.Topic, [.. log.Records().TakeLast(SampleSize(parse))], local)
            {
                Log = new LogReading(
                    log.HasText, settings.NamesChargers ? settings.ChargerPattern?.Text : PatternSuggestion.Of(log.Examples),
                    log.HasZeroId)
                {
                    Examples = MissingMessages.ExamplesIn(log.Records()),
                },
            };
        }

        using var rows = new SessionFile(opened, format, settings);
        var choices = columns.Read(parse);
        // The modules read the fields of a shipped topic as they are.
        if ((choices.AreSessions || !ShippedNames.Contains(settings.Topic ?? ""))
            && rows.Find(choices, parse.GetValue(limit), settings.Error) is { } sessions)
            return new Sampled(
                pipeline, settings.Topic ?? SessionFile.DefaultTopic, sessions.Records, sessions.Zone) { Sessions = sessions };
        if (format != FileFormat.Json)
        {
            if (settings.Topic is null) throw new BadArgumentsException(NoTopic(file));
            return new Sampled(pipeline, settings.Topic, [.. rows.Records.TakeLast(SampleSize(parse))], rows.Zone);
        }

        using var input = RecordedLines.FromText(opened.Text());
        var records = new RecordedLines(file, parse.GetValue(topic)).Read(input).Where(record => record.IsRecord).ToList();
        var topics = records.Select(record => record.Topic).Distinct().ToList();
        var name = parse.GetValue(topic) ?? (topics is [var only] ? only : null)
            ?? throw new BadArgumentsException(topics.Count > 1
                ? $"{file} contains records of several topics: {string.Join(", ", topics.Select(other => other ?? "no topic"))}. Select one with --topic."
                : records.Count == 0 ? $"{file} contains no records to sample." : NoTopic(file));
        return new Sampled(pipeline, name, [.. records.Where(record => record.Topic == name).TakeLast(SampleSize(parse))]);
    }

    private static string NoTopic(string file) =>
        $"{file} does not specify a topic, and its rows were not recognized as sessions, which need a start, an end or a duration, and an energy. "
        + "For sessions, name the columns with --start, --end or --duration, and --energy. For other records, use --topic NAME.";

    private async Task<Sampled> OfKafkaAsync(ParseResult parse, KafkaTargetOptions options, string name, CancellationToken cancellation)
    {
        using var kafka = await options.FindAsync(parse, "analytics-suggest", cancellation).ConfigureAwait(false);
        var found = await RecordsCommand.ReadAsync(kafka, name, SampleSize(parse), null, record => record,
            parse.InvocationConfiguration.Error, cancellation)
            .ConfigureAwait(false);
        using var lines = new MemoryStream(Encoding.UTF8.GetBytes(string.Join('\n', found.Select(record => record.Line))));
        using var admin = new TopicAdmin(kafka.Kafka);
        return new Sampled(kafka.Pipeline, name, [.. new RecordedLines(name).Read(lines)])
        {
            PartitionCount = await admin.GetPartitionCountAsync(name).ConfigureAwait(false),
            IsReadAlready = kafka.PipelineVersion > 0 && kafka.Pipeline.FindKafkaTopic(name) is not null,
        };
    }

    /// <summary>The records to analyze.</summary>
    /// <param name="Pipeline">The current pipeline, which is not the file of <c>--write</c>.</param>
    /// <param name="Zone">The local time zone of a log or a table, if the file shows one.</param>
    private sealed record Sampled(
        PipelineConfiguration Pipeline, string Topic, IReadOnlyList<RecordedLine> Records, PipelineZone? Zone = null)
    {
        public FoundSessions? Sessions { get; init; }

        public LogReading? Log { get; init; }

        public int? PartitionCount { get; init; }

        public bool IsReadAlready { get; init; }
    }
}
