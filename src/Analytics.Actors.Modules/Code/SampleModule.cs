using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Modules.Code.Services;
using Analytics.Actors.Node.Modules;

namespace Analytics.Actors.Modules.Code;

/// <summary>
/// A built-in module from Analytics.Actors.Samples, which ships with the program, so a pipeline needs no <c>code</c> for it. It is loaded like a
/// user's module, but only on its first call, so that it does not slow down startup.
/// </summary>
internal sealed class SampleModule(string name, string type, IReadOnlyDictionary<string, IReadOnlyDictionary<string, string>>? codeTables) : IModule
{
    public const string AssemblyFile = "Analytics.Actors.Samples.dll";

    private readonly Lazy<IModule> module = new(() =>
    {
        var code = new ModuleCode(ModuleLanguage.CSharp, AssemblyFile, $"Analytics.Actors.Samples.{type}");
        var found = new CSharpCode(name, CodeFinder.FindFile(code, new CodeOptions()).File, code.Name);
        return ModuleVersions.WithVersion(ModuleAssembly.Create(found with { Tables = codeTables ?? found.Tables }, ModuleServices.None));
    });

    public string Name => name;

    /// <summary>The module's version, or null if the module cannot be loaded. Reading it loads the module.</summary>
    public string? Version
    {
        get
        {
            try
            {
                return ((VersionedModule)module.Value).Version;
            }
            catch (ModuleLoadException)
            {
                return null;
            }
        }
    }

    public ValueTask<ModuleResult> CallAsync(ModuleInput input, CancellationToken cancellation) => module.Value.CallAsync(input, cancellation);
}
