using Analytics.Actors.Core.Modules;
using Analytics.Actors.Modules.Workers;

namespace Analytics.Actors.Modules.Code;

/// <summary>Finds mistakes in the settings of a module with a batch handler. Each side ignores the keys that it does not declare.</summary>
internal static class SharedSettings
{
    /// <summary>Returns the problem if neither side uses a key, or null. Both sides must have finished loading.</summary>
    public static string? Check(IModule? module, IModule? handler) =>
        UnusedBy(module).Intersect(UnusedBy(handler), StringComparer.Ordinal).FirstOrDefault() is { } key
            ? $"settings.{key}: unknown setting. Neither the module nor its batch handler declares it. Correct the name, or remove the setting"
            : null;

    private static IReadOnlyList<string> UnusedBy(IModule? module) => module switch
    {
        WorkerModule worker => worker.Workers.Code?.UnusedSettings ?? [],
        RenewableModule versioned => versioned.UnusedSettings,
        _ => [],
    };
}
