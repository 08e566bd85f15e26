using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;

namespace Analytics.Actors.Modules.Code;

/// <summary>
/// A module that was loaded to check a pipeline, and that waits for that pipeline to be applied. The node then runs this instance, because loading
/// the module again could fail when the previous version has already been replaced.
/// </summary>
/// <param name="warn">Receives the module's warnings once it runs.</param>
internal sealed class PreparedModule(
    ModuleConfiguration declared, IReadOnlyDictionary<string, IReadOnlyDictionary<string, string>> tables, Action<string> warn)
{
    /// <summary>How long a module waits. An apply needs this time if another node uses its whole time limit for loading.</summary>
    public static readonly TimeSpan Lifetime = TimeSpan.FromMinutes(3);

    private readonly Lock gate = new();
    private List<string>? heldWarnings = [];

    public ModuleConfiguration Declared => declared;
    public IReadOnlyDictionary<string, IReadOnlyDictionary<string, string>> Tables => tables;

    /// <summary>Set while the module waits.</summary>
    public IModule? Module { get; set; }

    /// <summary>Fires when <see cref="Lifetime"/> has passed.</summary>
    public ITimer? Expiry { get; set; }

    /// <summary>Holds a warning back until the module runs, because a module that is only checked must not affect the node's health.</summary>
    public void Warn(string text)
    {
        lock (gate)
        {
            if (heldWarnings is null) warn(text);
            else heldWarnings.Add(text);
        }
    }

    /// <summary>Returns the module for use, and passes its warnings on.</summary>
    public IModule Start()
    {
        lock (gate)
        {
            heldWarnings?.ForEach(warn);
            heldWarnings = null;
        }

        return Take()!;
    }

    /// <summary>Hands the module over. Its warnings refer to this object, which must not keep retired code in memory.</summary>
    public IModule? Take()
    {
        (var module, Module) = (Module, null);
        return module;
    }
}
