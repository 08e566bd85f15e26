using Analytics.Actors.Core.Modules;
using Analytics.Actors.Modules.Workers;

namespace Analytics.Actors.Modules.Code.Assemblies;

/// <summary>Tells operators about the <see cref="NativeLibraries"/> that only a restart replaces.</summary>
internal static class StaleLibraries
{
    public static List<string> Of(IModule? module) =>
        module is IVersionedModule loaded && ModuleAssembly.ContextOf(loaded.Code) is ModuleLoadContext context
            ? context.Files.NativeLibraries.FindStale() : [];

    /// <summary>Returns null if the module runs with its own libraries.</summary>
    public static string? Describe(IModule? module) => Of(module) is [_, ..] libraries
        ? $"the code runs with another version of the native library {string.Join(", ", libraries)}, which the process has loaded before. "
            + "Restart the node. All modules must bring the same version of that library"
        : null;
}
