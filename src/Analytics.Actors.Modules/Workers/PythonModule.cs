using System.Text.Json;
using System.Text.Json.Nodes;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;

namespace Analytics.Actors.Modules.Workers;

/// <summary>The resolved interpreter, location and settings of a Python module.</summary>
/// <param name="Interpreter">The path of the Python executable.</param>
/// <param name="Folder">The root folder for imports.</param>
/// <param name="Settings">A JSON object that may contain secrets, or null if there are no settings.</param>
/// <param name="Tables">The pipeline's code tables. A declared setting that has the name of a table and no value receives that table.</param>
internal sealed record PythonCode(string Interpreter, string Folder, string? Settings, IReadOnlyDictionary<string, IReadOnlyDictionary<string, string>> Tables)
{
    /// <summary>The paths of the module's data files, by their names in the pipeline.</summary>
    public IReadOnlyDictionary<string, string> Files { get; init; } = new Dictionary<string, string>();

    /// <summary>The environment variables that the node's <c>code.variables</c> allows for modules.</summary>
    public IReadOnlyCollection<string> Variables { get; init; } = [];

    /// <summary>The part of the version that comes from the pipeline. It contains no secrets.</summary>
    public string Declaration { get; init; } = "";

    /// <summary>The <see cref="LoadedCode.Sources"/> to run instead of the files, or null.</summary>
    public IReadOnlyDictionary<string, string>? Sources { get; init; }
}

/// <summary>A Python module.</summary>
internal sealed class PythonModule(ModuleConfiguration module, PythonCode code, WorkerLimits limits, WorkerLog log, TimeProvider time)
    : WorkerModule(module, workers => Start(module, code with { Sources = code.Sources ?? workers.PinnedSources }, limits, workers), limits, log, time)
{
    private static byte[] Define(ModuleConfiguration module, PythonCode code, int threads) => System.Text.Encoding.UTF8.GetBytes(new JsonObject
    {
        ["place"] = module.Code!.Location,
        ["name"] = module.Code.Name,
        ["folders"] = new JsonArray(code.Folder),
        ["settings"] = code.Settings is { } settings ? JsonNode.Parse(settings) : null,
        ["tables"] = JsonSerializer.SerializeToNode(code.Tables),
        ["isHandler"] = module.HandlerOf is not null,
        ["sharesSettings"] = module.SharesSettings,
        ["sharesFile"] = module.SharesFile,
        ["threads"] = threads,
        ["numpy"] = module.UsesNumPy,
        ["vectorized"] = module.MaxStations > 0,
        ["files"] = JsonSerializer.SerializeToNode(code.Files),
        ["declaration"] = code.Declaration,
        ["sources"] = JsonSerializer.SerializeToNode(code.Sources),
        ["stateBytesMax"] = ModuleResult.StateBytesMax,
    }.ToJsonString());

    private static WorkerProcess Start(ModuleConfiguration module, PythonCode code, WorkerLimits limits, IWorkerListener listener)
    {
        string[] descriptors = limits.Terminal is not { } terminal ? [] : [$"{terminal.Input}", $"{terminal.Output}"];
        // As an argument, the module name appears in process listings.
        var start = NodeVariables.WithoutNodeVariables(
            WorkerProcess.StartInfo(code.Interpreter, [Path.Combine(AppContext.BaseDirectory, "python", "analytics_worker.py"), module.Name, .. descriptors]));
        NodeVariables.RemoveCredentials(start, code.Variables);
        if (limits.IsRehearsal) start.Environment[NodeVariables.Rehearsal] = "1";
        // Otherwise hash(text) and the order of a set would depend on the process that runs the call.
        start.Environment.TryAdd("PYTHONHASHSEED", "0");
        // A vectorized call or a batch handler usually runs alone. BLAS libraries also read the first variable. joblib and LightGBM read the second one.
        if (module is { MaxStations: 0, HandlerOf: null } && start.Environment.TryAdd("OMP_NUM_THREADS", $"{limits.NativeThreads}"))
            start.Environment.TryAdd("LOKY_MAX_CPU_COUNT", $"{limits.NativeThreads}");
        return new WorkerProcess(start, Define(module, code, limits.Threads), listener, (buffer, task) => WorkerMessages.Write(buffer, task, module.Arrays));
    }
}
