using System.Collections.Concurrent;
using System.Text;
using Analytics.Actors.Charging;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Modules.Code;
using Analytics.Actors.Modules.Workers;
using Microsoft.Extensions.Logging.Abstractions;

namespace Analytics.Actors.Tests.Modules.Workers;

/// <summary>A temporary module folder and a loader that runs its module "m" as a node does.</summary>
internal sealed class ModuleFolder : IAsyncDisposable
{
    private PipelineConfiguration? used;

    public ModuleFolder(string? code = null, TimeProvider? time = null, string variable = "HOME", string? python = null, bool probes = false)
    {
        if (code is not null) Write("m.py", code);
        Loader = new ModuleLoader(
            new CodeOptions { Folders = [Root, AppContext.BaseDirectory], Variables = [variable], Pythons = [python ?? CodeOptions.DefaultPython] },
            _ => Limits, NullLogger.Instance, Warnings.Enqueue, time ?? TimeProvider.System) { Probes = probes };
    }

    public string Root { get; } = Directory.CreateTempSubdirectory("analytics-module-").FullName;
    public WorkerLimits Limits { get; init; } = new(1, 1);
    public ModuleLoader Loader { get; }
    public ConcurrentQueue<string> Warnings { get; } = new();
    public IModule Module => Loader.Use(used ??= Pipeline())["m"];

    /// <param name="keys">More keys of the module, as JSON without the braces.</param>
    public static PipelineConfiguration Pipeline(string keys = "", string code = "python:m:f") => ChargingPipeline.Read(Encoding.UTF8.GetBytes($$"""
        { "topics": { "T": {} }, "modules": { "m": { "topics": ["T"], "code": "{{code}}" {{(keys.Length == 0 ? "" : $", {keys}")}} } } }
        """), "test").Configuration.ShouldNotBeNull();

    public static string Text(ReadOnlyMemory<byte> json) => Encoding.UTF8.GetString(json.Span);

    public ModuleFolder Write(string name, string text)
    {
        var path = Path.Combine(Root, name);
        Directory.CreateDirectory(Path.GetDirectoryName(path)!);
        File.WriteAllText(path, text);
        return this;
    }

    public ModuleFolder Use(string keys = "", string code = "python:m:f")
    {
        Loader.Use(used = Pipeline(keys, code));
        return this;
    }

    public async Task<string?> CheckAsync(string keys = "", string code = "python:m:f") =>
        (await Loader.CheckAsync(Pipeline(keys, code)).EventuallyAsync()).Select(found => found.Problem).SingleOrDefault();

    public Task<ModuleResult> CallAsync(string station = "S1", string state = "")
    {
        var empty = WorkerGroupTests.Input(station);
        var input = new ModuleInput(station, 0, empty.Fragments, empty.Quality) { State = Encoding.UTF8.GetBytes(state) };
        return Module.CallAsync(input, CancellationToken.None).AsTask().EventuallyAsync();
    }

    public async ValueTask DisposeAsync()
    {
        await Loader.DisposeAsync();
        Directory.Delete(Root, true);
    }
}
