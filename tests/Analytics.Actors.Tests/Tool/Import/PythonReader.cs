using System.Diagnostics;
using System.Text.Json;
using System.Text.Json.Nodes;
using Analytics.Actors.Modules.Code;
using Analytics.Actors.Tool.Import;

namespace Analytics.Actors.Tests.Tool.Import;

/// <summary>Reads many Python files in one process, in the same way that <see cref="PythonFile"/> reads one file.</summary>
internal static class PythonReader
{
    // For each file, the script returns the reader's report and the variables that the file defines when it runs in an empty environment. The variables are
    // null if the run fails.
    private const string Runner = """
        import json, resource, signal, sys
        def late(*_):
            raise TimeoutError
        signal.signal(signal.SIGALRM, late)
        resource.setrlimit(resource.RLIMIT_AS, (2 << 30, 2 << 30))
        def plain(value):
            try:
                return json.loads(json.dumps(value))
            except (TypeError, ValueError):
                return {'__other__': True}
        reader = {'__name__': 'reader'}
        exec(sys.argv[1], reader)
        out = []
        for source in json.load(sys.stdin):
            out.append([reader['read'](source.encode()), None])
            names = {'__name__': 'config'}
            signal.alarm(2)
            try:
                if sys.argv[2] == 'run':
                    exec(source, names)
                    out[-1][1] = {name: plain(value) for name, value in names.items() if name.isupper()}
            except Exception:
                pass
            signal.alarm(0)
        json.dump(out, sys.stdout)
        """;

    /// <summary>Reads the given Python sources.</summary>
    /// <param name="isRun">Whether the sources are also executed. If not, null is returned in place of their variables.</param>
    public static async Task<JsonArray> ReadAsync(IReadOnlyList<string> sources, bool isRun)
    {
        var start = new ProcessStartInfo(CodeOptions.DefaultPython,
            ["-I", "-c", Runner, PythonFile.Script, isRun ? "run" : "read"]) { RedirectStandardInput = true, RedirectStandardOutput = true };
        start.Environment.Clear();
        using var python = Process.Start(start)!;
        var output = python.StandardOutput.ReadToEndAsync();
        await python.StandardInput.WriteAsync(JsonSerializer.Serialize(sources));
        python.StandardInput.Close();
        var text = await output;
        await python.WaitForExitAsync();
        return JsonNode.Parse(text)!.AsArray();
    }
}
