using System.CommandLine;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Tracing;
using Analytics.Actors.Tool.Cli.Administration;
using Analytics.Actors.Tool.Cli.Rendering;
using Analytics.Actors.Tool.Cli.Topics;
using Analytics.Actors.Tool.RecordFiles;
using Analytics.Actors.Tool.Suggest;

namespace Analytics.Actors.Tool.Cli.Authoring;

/// <summary>The <c>config suggest</c> command: generates a topic declaration from sample records.</summary>
internal sealed class SuggestCommand
{
    private const int DefaultLimit = 2_000;

    private readonly Argument<string> source = new("TOPIC or FILE") { Description = "Kafka topic, or a file of records in a format that \"trace\" reads." };
    private readonly Option<string?> topic = new("--topic") { Description = "Topic name, if the file specifies none or several.", HelpName = "NAME" };
    private readonly LimitOption limit = new("--last", $"Number of latest records to sample. [default: {DefaultLimit}]");
    private readonly Option<string?> write = new("--write")
    {
        Description = "Add the declaration to this pipeline file. The file is created if it does not exist.",
        HelpName = "FILE",
    };
    private readonly Option<string?> encoding = CommandRoot.EncodingOption();

    public Command Command()
    {
        var command = new Command("suggest", "Generate a topic declaration from sample records, and preview the windows of three stations.")
        {
            source, topic, limit.Current, limit.Released, write, encoding,
        };
        var kafka = new KafkaTarget.Options(command);
        TableOptions.AddTo(command);
        command.SetAction(async (parse, cancellation) =>
        {
            limit.Require(parse, int.MaxValue);
            var given = parse.GetValue(source)!;
            var (pipeline, name, records) = given == "-" || File.Exists(given)
                ? OfFile(parse, kafka.PipelineFile(parse), given)
                : await OfKafkaAsync(parse, kafka, given, cancellation).ConfigureAwait(false);
            if (records.Count == 0) throw new BadArgumentsException($"{given} contains no records to sample.");
            // Times without a zone use the time zone of the file that receives the declaration.
            var clock = parse.GetValue(write) is not { } into ? pipeline.TimeZone
                : (File.Exists(into) ? ConfigurationFile.ReadPipeline(into).Configuration?.TimeZone : null) ?? PipelineReader.DefaultTimeZone;
            var declared = parse.GetValue(write) is { } target && File.Exists(target) ? TopicsOf(target, InputFiles.Json(target)) : [];
            var suggested = SuggestedTopic.Of(name, records, clock, declared.Select(entry => entry.Key));
            var output = parse.InvocationConfiguration.Output;
            await output.WriteLineAsync($"{suggested.Text}\n").ConfigureAwait(false);
            foreach (var (declaration, input) in suggested.Inputs)
            {
                var fields = JsonNode.Parse(input.ToJson(), documentOptions: new() { MaxDepth = 128 })!.AsObject();
                fields.Remove("_data_quality");
                var title = $"Window of station {Tables.Visible(input.Station)}{(suggested.Names.Count > 1 ? $" in {declaration}" : "")}";
                await output.WriteLineAsync($"{title}\n{ModuleCommands.Summarize(fields, "")}\n").ConfigureAwait(false);
            }

            await output.WriteLineAsync(HelpText.AsTyped(parse.GetValue(write) is { } file
                ? Write(file, name, suggested)
                : "Review the declaration and add it to \"topics\" in your pipeline file, or use --write FILE. Then run \"analytics config apply FILE\"."))
                .ConfigureAwait(false);
            return CommandRoot.Done;
        });
        HelpWithExamples.AddTo(command, """
            Examples:
              analytics config suggest METERS
              analytics config suggest METERS --write pipeline.json
              analytics config suggest saved.jsonl --topic METERS

            Comments in the declaration describe what the samples contain and what is uncertain.
            """);
        return command;
    }

    private int SampleSize(ParseResult parse) => limit.Read(parse) ?? DefaultLimit;

    private (PipelineConfiguration Pipeline, string Topic, IReadOnlyList<RecordedLine> Records) OfFile(
        ParseResult parse, PipelineConfiguration pipeline, string file)
    {
        using var opened = InputFile.Open(file, parse.GetValue(encoding));
        if (opened.Format() is not FileFormat.Json and var format)
        {
            var settings = TableOptions.Read(parse, null, parse.GetValue(topic), CancellationToken.None);
            if (settings.Topic is null) throw new BadArgumentsException($"{file} does not specify a topic. Use --topic NAME.");
            // An existing declaration must not shape the sample from which a new declaration is generated.
            var undeclared = pipeline with { Topics = new Dictionary<string, TopicConfiguration>(), Sources = new Dictionary<string, SourceConfiguration>() };
            using var table = TableRecords.Read(undeclared, opened, format, settings);
            return (pipeline, settings.Topic, [.. table.Records().TakeLast(SampleSize(parse)).Select(row => row with { Key = null, TimestampMs = null })]);
        }

        using var input = RecordedLines.Edited(file, opened.Text());
        var records = new RecordedLines(file, parse.GetValue(topic)).Read(input).Where(record => record.IsRecord).ToList();
        var topics = records.Select(record => record.Topic).Distinct().ToList();
        var name = parse.GetValue(topic) ?? (topics is [var only] ? only : null)
            ?? throw new BadArgumentsException(topics.Count > 1
                ? $"{file} contains records of several topics: {string.Join(", ", topics.Select(other => other ?? "no topic"))}. Select one with --topic."
                : $"{file} does not specify a topic. Use --topic NAME.");
        return (pipeline, name, [.. records.Where(record => record.Topic == name).TakeLast(SampleSize(parse))]);
    }

    private async Task<(PipelineConfiguration Pipeline, string Topic, IReadOnlyList<RecordedLine> Records)> OfKafkaAsync(
        ParseResult parse, KafkaTarget.Options options, string name, CancellationToken cancellation)
    {
        using var kafka = await options.FindAsync(parse, "analytics-suggest", cancellation).ConfigureAwait(false);
        var found = await RecordsCommand.ReadAsync(kafka, name, SampleSize(parse), null, record => record,
            parse.InvocationConfiguration.Error, cancellation)
            .ConfigureAwait(false);
        using var lines = new MemoryStream(Encoding.UTF8.GetBytes(string.Join('\n', found.Select(record => record.Line))));
        return (kafka.Pipeline, name, [.. new RecordedLines(name).Read(lines)]);
    }

    /// <summary>Adds the declarations to a pipeline file. The file stays unchanged if it has them already, or if they conflict with its content.</summary>
    private static string Write(string file, string topic, SuggestedTopic suggested)
    {
        var text = File.Exists(file) ? InputFiles.Json(file) : "{\n  \"topics\": {},\n  \"modules\": {}\n}\n";
        var topics = TopicsOf(file, text);
        var same = TopicsOf(file, $"{{ \"topics\": {{\n{suggested.Text}\n}} }}")
            .Select(added => topics.FirstOrDefault(old => JsonNode.DeepEquals(WithSource(old), WithSource(added))).Key).ToList();
        if (same.TrueForAll(name => name is not null))
            throw new BadArgumentsException($"{file} already declares {topic} in this way, as {string.Join(", ", same)}. The file was not changed.");

        var changed = ModuleScaffold.AddEntry(text, "topics", suggested.Text, topics.Count > 0);
        var (before, after) = (ConfigurationFile.ReadPipeline(text, file), ConfigurationFile.ReadPipeline(changed, file));
        if (after.Configuration is null && (before.Configuration is not null || after.Problems.Count > before.Problems.Count))
        {
            throw new BadArgumentsException(
                $"The declarations above conflict with {file}, so the file was not changed. Add them by hand.\n{string.Join('\n', after.Problems)}");
        }

        File.WriteAllText(file, changed);
        return $"Added {string.Join(", ", suggested.Names)} to {file}.\n"
            + $"Review the declaration, then run \"analytics config plan {file}\" and \"analytics config apply {file}\".";
    }

    // A file without topics is not a valid pipeline, so it is read as plain JSON.
    private static JsonObject TopicsOf(string file, string text) =>
        (JsonNode.Parse(text, documentOptions: new() { CommentHandling = JsonCommentHandling.Skip, AllowTrailingCommas = true }) as JsonObject)?["topics"]
            as JsonObject ?? throw new BadArgumentsException($"{file} has no \"topics\" section.");

    private static JsonNode? WithSource(KeyValuePair<string, JsonNode?> declaration)
    {
        var copy = declaration.Value?.DeepClone();
        if (copy is JsonObject keys) keys["source"] ??= declaration.Key;
        return copy;
    }
}
