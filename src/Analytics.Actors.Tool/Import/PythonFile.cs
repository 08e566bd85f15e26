using System.ComponentModel;
using System.Diagnostics;
using System.Text.Json.Nodes;
using Analytics.Actors.Modules.Workers;

namespace Analytics.Actors.Tool.Import;

/// <summary>
/// Reads the settings of a Python file. The script <c>read_settings.py</c> evaluates them statically and executes none of the file's code.
/// </summary>
internal static class PythonFile
{
    private static readonly TimeSpan TimeLimit = TimeSpan.FromSeconds(30);

    /// <summary>The Python script. It reads standard input, and offers a function that reads bytes when it is imported as a module.</summary>
    internal static readonly string Script = ReadScript();

    /// <param name="python">The interpreter.</param>
    /// <param name="source">The file's bytes.</param>
    /// <param name="encoding">The encoding under its Python name, or null to use the file's declaration.</param>
    /// <returns>Null if the bytes are not valid text in that encoding.</returns>
    /// <exception cref="FormatException">The file cannot be read. The message gives the line and the reason.</exception>
    public static ImportSource? Read(string python, byte[] source, string? encoding = null) => Source(JsonNode.Parse(Run(python, source, encoding))!);

    /// <summary>Converts the script's report.</summary>
    internal static ImportSource? Source(JsonNode report)
    {
        if (report["isUnreadable"] is not null) return null;
        if (report["problem"] is { } problem) throw new FormatException($"line {report["line"]}: {problem}");
        var values = Values(report["values"]!.AsArray());
        return new ImportSource(
            Settings(report, values), report["used"]!.AsArray().Select(name => name!.GetValue<string>()).ToHashSet(),
            [.. report["notes"]!.AsArray().Select(note => new UnparsedLine(note![0]!.GetValue<int>(), note[1]!.GetValue<string>()))]);
    }

    private static string Run(string python, byte[] source, string? encoding)
    {
        // Isolated mode ensures that neither the environment nor the current folder changes what runs.
        var start = new ProcessStartInfo(python, ["-I", "-S", "-W", "ignore", "-c", Script, .. encoding is null ? Array.Empty<string>() : [encoding]])
        {
            RedirectStandardInput = true, RedirectStandardOutput = true, RedirectStandardError = true,
        };
        try
        {
            using var process = Process.Start(NodeVariables.WithoutNodeVariables(start))!;
            Task<string> output = process.StandardOutput.ReadToEndAsync(), errors = process.StandardError.ReadToEndAsync();
            var input = WriteAsync(process.StandardInput.BaseStream, source);
            if (!process.WaitForExit(TimeLimit)) process.Kill();
            process.WaitForExit();
            Task.WaitAll(output, errors, input);
            // Python's error output is not shown, because it may quote the file.
            return process.ExitCode == 0 ? output.Result : throw new FormatException(
                $"{python} failed to evaluate the file (time limit: {TimeLimit.TotalSeconds} s). "
                    + "Either the file needs too much time or memory, or the interpreter is not Python 3.8 or later");
        }
        catch (Win32Exception wrong)
        {
            throw new FormatException($"cannot start {python}: {wrong.Message}");
        }
    }

    private static async Task WriteAsync(Stream input, byte[] source)
    {
        try
        {
            await using (input.ConfigureAwait(false)) await input.WriteAsync(source).ConfigureAwait(false);
        }
        catch (IOException)
        {
            // The process exited before it had read all input, and its exit code reports that.
        }
    }

    // Values are referenced by number, because one value may appear in several places and even within itself.
    private static List<SourceValue> Values(JsonArray reported)
    {
        var values = reported.Select(value => value!["members"] is not null ? new MappingValue()
            : value["items"] is not null ? new ListValue([])
            : value.AsObject().TryGetPropertyValue("value", out var scalar) ? new ScalarValue(scalar)
            : (SourceValue)new UnknownValue()).ToList();
        foreach (var (value, from) in values.Zip(reported))
        {
            value.Add(from!["remarks"]!.AsArray().Select(remark => new Remark(
                remark![0]!.GetValue<int>(), Enum.Parse<RemarkKind>(remark[1]!.GetValue<string>()),
                remark[2]!.GetValue<string>(), remark[3]?.GetValue<string>())));
            if (value is ListValue list) list.Items.AddRange(from["items"]!.AsArray().Select(item => values[item!.GetValue<int>()]));
            if (value is MappingValue mapping) foreach (var (name, field) in Fields(from["members"]!, values)) mapping.Fields[name] = field;
        }

        return values;
    }

    private static IEnumerable<KeyValuePair<string, SourceValue>> Fields(JsonNode numbers, List<SourceValue> values) =>
        numbers.AsObject().Select(field => KeyValuePair.Create(field.Key, values[field.Value!.GetValue<int>()]));

    private static List<KeyValuePair<string, SourceValue>> Settings(JsonNode report, List<SourceValue> values)
    {
        // Imported modules and loggers may have the same names as settings.
        var settings = Fields(report["names"]!, values).Where(name => name.Value is UnknownValue
            ? PythonImport.IsSection(name.Key) && name.Key is not ("log" or "logging" or "kafka") : !name.Key.StartsWith('_')).ToList();

        // The file does not determine which class a program uses.
        var fields = report["classes"]!.AsObject()
            .SelectMany(entry => Fields(entry.Value!, values).Select(field => (Class: entry.Key, field.Key, field.Value)));
        foreach (var section in fields.Where(field => PythonImport.IsSection(field.Key)).GroupBy(field => field.Key))
        {
            if (report["names"]![section.Key] is not null) continue;
            var all = section.Select(field => field.Value).Distinct().ToList();
            settings.Add(new(section.Key, all.Count == 1 ? all[0] : UnknownValue.Because(
                report["line"]!.GetValue<int>(),
                $"is defined in several classes ({string.Join(", ", section.Select(field => field.Class))}). "
                + "Keep only one of them in the file and import it again")));
        }

        return settings;
    }

    private static string ReadScript()
    {
        using var resource = new StreamReader(typeof(PythonFile).Assembly.GetManifestResourceStream("read_settings.py")!);
        return resource.ReadToEnd();
    }
}
