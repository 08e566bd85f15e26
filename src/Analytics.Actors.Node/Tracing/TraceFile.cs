using System.Buffers;
using System.Text;
using System.Text.Json;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records.Timestamps;
using Analytics.Actors.Node.Offline;

namespace Analytics.Actors.Node.Tracing;

/// <summary>Feeds recorded records to an <see cref="OfflineRunner"/> and writes the effects as JSON Lines.</summary>
internal static class TraceFile
{
    /// <param name="file">The name of the input, for error messages.</param>
    /// <param name="topic">The topic of values that name none, or null to infer the topic from the pipeline.</param>
    /// <param name="settleMs">The virtual time that passes after the last record.</param>
    /// <exception cref="TraceInputException">A line is invalid.</exception>
    public static void Run(
        PipelineConfiguration pipeline, IReadOnlyDictionary<string, IModule> modules, string file, string records, TextWriter output, int shards = 1,
        string? topic = null, long settleMs = 0, Func<IOfflineObserver, IOfflineObserver>? decorate = null)
    {
        using var input = RecordedLines.FromText(records);
        Run(pipeline, modules, file, [.. new RecordedLines(file, topic).Read(input)], output, shards, settleMs, decorate: decorate);
    }

    /// <summary>Runs lines that have already been parsed.</summary>
    /// <param name="isLive">True to run the lines as live traffic, which knows nothing about later times and records.</param>
    public static void Run(
        PipelineConfiguration pipeline, IReadOnlyDictionary<string, IModule> modules, string file, IReadOnlyList<RecordedLine> read, TextWriter output,
        int shards = 1, long settleMs = 0, bool isLive = false, Func<IOfflineObserver, IOfflineObserver>? decorate = null)
    {
        var lines = RecordClock.Apply(pipeline, [.. RecordDefaults.Apply(pipeline, file, read)], RealTimeMs(isLive));
        RunTimed(pipeline, modules, file, lines, output, shards, settleMs, decorate: decorate, isLive: isLive);
    }

    /// <summary>Runs lines that have their metadata and their virtual time. The lines are enumerated more than once.</summary>
    /// <param name="before">Called before each line is applied.</param>
    /// <param name="decorate">Returns an observer that replaces the summary's, and may pass calls on to the observer of the trace.</param>
    public static void RunTimed(
        PipelineConfiguration pipeline, IReadOnlyDictionary<string, IModule> modules, string file, IEnumerable<RecordedLine> lines, TextWriter output,
        int shards = 1, long settleMs = 0, OfflineSummary? summary = null, Action? before = null, Func<IOfflineObserver, IOfflineObserver>? decorate = null,
        bool isLive = false, CancellationToken cancellation = default)
    {
        var byHand = lines.Where(line => line.Outcome is not null).Select(line => Text(line.Outcome!.Value, "module", Where(line)))
            .ToHashSet(StringComparer.Ordinal);
        var startMs = lines.Select(line => line.VirtualTimeMs).FirstOrDefault(time => time != RecordTimestamp.None);
        var observer = new TraceObserver(pipeline, modules, byHand, WriterTo(output), cancellation);
        var runner = new OfflineRunner(
            pipeline, decorate?.Invoke(observer) ?? summary?.Watch(observer) ?? observer, startMs, shards, realTimeMs: RealTimeMs(isLive));
        foreach (var line in isLive ? [] : RecordedLine.LookupRecords(pipeline, lines)) line.ReadAheadIn(runner);
        foreach (var line in lines)
        {
            before?.Invoke();
            summary?.Line = line.Line;
            runner.AdvanceTo(line.VirtualTimeMs);
            if (line.Outcome is { } directive) ApplyOutcome(runner, observer, directive, Where(line));
            else line.ApplyTo(runner);
        }

        runner.Advance(settleMs);

        string Where(RecordedLine line) => $"{file}:{line.Line}";
    }

    /// <summary>Returns a function that writes the fields of an effect as one line.</summary>
    public static Action<IReadOnlyList<(string Name, object Value)>> WriterTo(TextWriter output)
    {
        var buffer = new ArrayBufferWriter<byte>(4096);
        return fields => Write(buffer, output, fields);
    }

    private static long RealTimeMs(bool isLive) => isLive ? 0 : DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();

    private static void Write(ArrayBufferWriter<byte> buffer, TextWriter output, IReadOnlyList<(string Name, object Value)> fields)
    {
        buffer.Clear();
        using (var writer = new Utf8JsonWriter(buffer, ReadableJson.Writer))
        {
            writer.WriteStartObject();
            foreach (var (name, value) in fields)
            {
                writer.WritePropertyName(name);
                if (value is ReadOnlyMemory<byte> json) writer.WriteRawValue(json.Span, skipInputValidation: true);
                else JsonSerializer.Serialize(writer, value);
            }

            writer.WriteEndObject();
        }

        output.Write(Encoding.UTF8.GetString(buffer.WrittenSpan));
        output.Write('\n');
    }

    private static void ApplyOutcome(OfflineRunner runner, TraceObserver observer, JsonElement directive, string where)
    {
        var module = Text(directive, "module", where);
        var station = Text(directive, "station", where);
        var outcome = directive.TryGetProperty("error", out var error)
            ? new CallOutcome(CallOutcomeKind.Error, default, error.ToString())
            : !directive.TryGetProperty("result", out var result) ? throw new TraceInputException($"{where}: \"answer\" must contain \"result\" or \"error\"")
            : result.ValueKind == JsonValueKind.Null ? new CallOutcome(CallOutcomeKind.Nothing, default, "")
            : result.ValueKind != JsonValueKind.Object ? throw new TraceInputException($"{where}: \"result\" must be an object or null")
            : new CallOutcome(CallOutcomeKind.Result, Encoding.UTF8.GetBytes(result.GetRawText()), "");
        if (outcome.Kind == CallOutcomeKind.Result && ModuleResult.Validate(outcome.Json.Span) is { } problem)
            throw new TraceInputException($"{where}: {problem}");
        if (!observer.SupplyOutcome(runner, module, station, outcome))
            throw new TraceInputException($"{where}: module {module} has no pending call for station {station}");
    }

    private static string Text(JsonElement directive, string name, string where) =>
        directive.ValueKind != JsonValueKind.Object ? throw new TraceInputException($"{where}: \"answer\" must be an object. {RecordedLines.Form}")
        : directive.TryGetProperty(name, out var value) && value.ValueKind == JsonValueKind.String
            ? value.GetString()!
            : throw new TraceInputException($"{where}: \"{name}\" must be a string. {RecordedLines.Form}");
}
