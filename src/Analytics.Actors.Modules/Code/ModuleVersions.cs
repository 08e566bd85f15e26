using System.Security.Cryptography;
using System.Text;
using System.Text.Json.Nodes;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Modules.Code.Assemblies;
using Analytics.Actors.Modules.Code.Services;
using Analytics.Actors.Modules.Workers;
using Analytics.Actors.Node.Modules;

namespace Analytics.Actors.Modules.Code;

/// <summary>
/// Computes module versions: short hashes of code, data files and settings that depend neither on paths nor on file times. The worker process of a
/// Python module computes the version itself (analytics_actors/versions.py), because only that process knows which files it has imported.
/// </summary>
internal static class ModuleVersions
{
    private const int Length = 12;

    /// <summary>Returns the function or type name and the settings with sorted keys. <c>${NAME}</c> is not replaced, so secrets stay out of the hash.</summary>
    public static string Declaration(ModuleConfiguration module) => $"{module.Code!.Name} {Sorted(JsonNode.Parse(module.Settings ?? "{}"))?.ToJsonString()}";

    /// <summary>Creates a C# module that has a declaration in the pipeline, and gives it a version.</summary>
    /// <param name="loaded">The type of an earlier instance, or null to load the assembly.</param>
    /// <exception cref="ModuleLoadException">The code cannot be loaded, or a file cannot be read or has changed meanwhile.</exception>
    public static VersionedModule Create(CSharpCode code, ModuleServices services, Type? loaded = null)
    {
        var hashes = HashFiles(code.Files);
        List<string>? unused = code.SharesSettings ? [] : null;
        var module = loaded is null ? ModuleAssembly.Create(code, services, unused) : ModuleAssembly.CreateAgain(loaded, code, services, unused);
        try
        {
            if (ModuleDeclaration.Mismatch(module, code.IsVectorized, code.Inputs) is { } mismatch) throw new ModuleLoadException(mismatch);
            ModuleInstances.InputOf(module)?.Expect(code.Inputs);
            if (hashes.Zip(HashFiles(code.Files)).FirstOrDefault(pair => pair.First != pair.Second).First.Name is { } changed)
                throw ModuleLoadException.InFiles($"{changed} changed while the module was loading. Try again when the file is complete");
        }
        catch (ModuleLoadException)
        {
            _ = loaded is null ? RetiredCode.UnloadAsync([module], log: services.Log) : RetiredCode.DisposeAsync(module, null, services.Log);
            throw;
        }

        return new VersionedModule(module, Hash([.. CodeOf(module), code.Declaration, .. hashes.Select(file => $"{file.Name} {file.Hash}")]), services.Log)
        {
            UnusedSettings = unused ?? [],
        };
    }

    /// <summary>Returns a module whose results have a version. A module that the application provides gets the version of its assembly.</summary>
    public static IModule WithVersion(IModule module, WorkerLog? log = null) =>
        module is IVersionedModule or SampleModule or MissingModule or IExecutorModule ? module : new VersionedModule(module, Hash(CodeOf(module)), log);

    /// <summary>Returns the versions in which a module currently runs. Empty if the module is not loaded.</summary>
    public static IReadOnlyList<string> Of(IModule? module) => module switch
    {
        IVersionedModule versioned => [versioned.Version],
        SampleModule { Version: { } version } => [version],
        WorkerModule { Workers.Status: { Version: { } newest } status } => status.Versions.Count > 0 ? status.Versions : [newest],
        _ => [],
    };

    /// <summary>Returns the version that new calls get, or null.</summary>
    public static string? NewestOf(IModule? module) => module is WorkerModule worker ? worker.Workers.Status.Version : Of(module).SingleOrDefault();

    // The compiler derives the module version id from the assembly's content. It identifies the loaded code, even if the file has been replaced.
    private static IEnumerable<string> CodeOf(IModule module)
    {
        var type = ModuleInstances.TypeOf(module);
        return [$"{type.Module.ModuleVersionId} {type}", .. OwnCode.Of(type.Assembly).Select(library => $"{library.Key} {library.Value}")];
    }

    private static string Hash(IEnumerable<string> parts) =>
        Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(string.Join('\0', parts))))[..Length];

    private static List<(string Name, string Hash)> HashFiles(IReadOnlyDictionary<string, string> files) =>
        [.. files.OrderBy(file => file.Key, StringComparer.Ordinal).Select(file => (file.Key, HashFile(file.Key, file.Value)))];

    private static string HashFile(string name, string path)
    {
        try
        {
            using var file = File.OpenRead(path);
            return Convert.ToHexStringLower(SHA256.HashData(file));
        }
        catch (Exception wrong) when (wrong is IOException or UnauthorizedAccessException)
        {
            throw ModuleLoadException.InFiles($"cannot read \"{name}\": {wrong.Message}", wrong);
        }
    }

    private static JsonNode? Sorted(JsonNode? node) => node switch
    {
        JsonObject fields => new JsonObject(
            fields.OrderBy(field => field.Key, StringComparer.Ordinal).Select(field => KeyValuePair.Create(field.Key, Sorted(field.Value)))),
        JsonArray items => new JsonArray([.. items.Select(Sorted)]),
        _ => node?.DeepClone(),
    };
}
