using System.CommandLine;
using System.Globalization;
using Analytics.Actors.Modules.Code;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Offline;
using Analytics.Actors.Tool.Export;
using Analytics.Actors.Tool.Offline;
using Analytics.Actors.Tool.Terminal;

namespace Analytics.Actors.Tool.Cli.Offline;

/// <summary>
/// The <c>export</c> command: writes the inputs that a module would have received for past records, as training examples.
/// </summary>
internal sealed class ExportCommand
{
    private readonly Option<string> module = new(
        "--module") { Description = "Module whose inputs are written.", HelpName = "NAME", Required = true };
    private readonly Option<string> destination = new("--out")
    {
        Description = "A .parquet or .jsonl file, or - for JSON Lines on stdout.",
        HelpName = "FILE",
        Required = true,
    };
    private readonly Option<TimeSpan?> every = new("--every")
    {
        Description = "Keep each station's first input per interval, such as 6h.",
        HelpName = "TIME",
        CustomParser = argument => CommandRoot.Duration(argument),
    };

    public Command Command()
    {
        var command = new Command("export", "Write the inputs that a module would have received, with a label if the module declares \"forecast\".")
        {
            module, destination, every,
        };
        var source = new PastRecordOptions(command);
        command.SetAction((parse, cancellation) => RunAsync(parse, source, cancellation));
        HelpWithExamples.AddTo(command, """
            Examples:
              analytics export --module load_gbm --records load.csv --out train.parquet
              analytics export --module load_gbm --since 30d --every 6h --out train.jsonl
            """);
        return command;
    }

    private async Task<int> RunAsync(ParseResult parse, PastRecordOptions source, CancellationToken cancellation)
    {
        var name = parse.GetValue(module)!;
        var path = parse.GetValue(destination)!;
        var error = parse.InvocationConfiguration.Error;
        var isParquet = IsParquet(path);
        using var file = StandardOutput.IsNamedBy(path) ? null : OutputFile.Create(parse, path);
        var past = await source.OpenAsync(parse, [name], cancellation).ConfigureAwait(false);
        var pipeline = past.Pipeline;
        // The model that the examples will train usually does not exist yet, so the module's code and files are not loaded.
        var withCode = OfflineModules.HasReader(pipeline, name) ? pipeline : OfflineModules.Without(pipeline, name);
        await using var modules = LocalModules.LoadForMany(withCode, past.Code, error);
        var (stateful, stateless) = await modules.FindStateUseAsync(cancellation).ConfigureAwait(false);
        var count = 0L;
        var note = "";
        var everyMs = (long?)parse.GetValue(every)?.TotalMilliseconds;
        IExampleWriter? writer = null;
        FileStream? stream = null;
        try
        {
            var run = new StatefulRun(past, stateful, error, cancellation) { Stateless = stateless, CanRepeat = () => file is not null || count == 0 };
            (await run.RunAsync(Start).ConfigureAwait(false)).Finish(past.IsCutOff);
            if (count == 0)
                throw new InvalidDataException($"Nothing was exported, because these records produce no input for module {name}.");
            writer!.Complete();
            if (writer is ParquetExamples parquet)
                note = $" Columns with JSON text: {Tables.Visible(string.Join(", ", parquet.JsonColumns))}.";
        }
        finally
        {
            Close();
        }

        file?.Commit();
        await error.WriteLineAsync(string.Create(CultureInfo.InvariantCulture,
            $"Wrote {count:N0} {(count == 1 ? "example" : "examples")} to {(file is null ? "standard output" : path)}.{note}"))
            .ConfigureAwait(false);
        return CommandRoot.Done;

        ExampleCollector Start()
        {
            Close();
            count = 0;
            stream = file is null || isParquet ? null : File.Create(file.TemporaryPath);
            var arrays = pipeline.Modules[name].Arrays;
            writer = isParquet ? new ParquetExamples(file!.TemporaryPath, pipeline, pipeline.Modules[name], cancellation)
                : stream is null
                ? JsonLinesExamples.To(parse.InvocationConfiguration.Output, arrays) : new JsonLinesExamples(stream.Write, arrays);
            return new ExampleCollector(pipeline, name, modules.ByName, Write, cancellation) { FromMs = past.FromMs, EveryMs = everyMs };
        }

        void Write(Example example)
        {
            writer!.Write(example);
            count++;
        }

        void Close()
        {
            writer?.Dispose();
            stream?.Dispose();
            writer = null;
            stream = null;
        }
    }

    private static bool IsParquet(string path) => Path.GetExtension(path).ToUpperInvariant() switch
    {
        ".PARQUET" or ".PQ" => true,
        ".JSONL" or ".NDJSON" => false,
        _ when StandardOutput.IsNamedBy(path) => false,
        _ => throw new BadArgumentsException(
            $"--out {path}: The file name must end with .parquet or .jsonl. Use - for JSON Lines on standard output."),
    };
}
