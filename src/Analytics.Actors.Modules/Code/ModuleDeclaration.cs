using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Modules.Workers;

namespace Analytics.Actors.Modules.Code;

/// <summary>Compares a C# module with its declaration in a pipeline.</summary>
internal static class ModuleDeclaration
{
    /// <summary>Returns why the module cannot run, or null.</summary>
    public static string? Mismatch(IModule module, bool isVectorized, InputSchema inputs) =>
        VectorizedCode.Mismatch(isVectorized, module) ?? ModuleInstances.InputOf(module)?.Mismatch(inputs);

    /// <inheritdoc cref="Mismatch(IModule, bool, InputSchema)"/>
    public static string? Mismatch(IModule module, ModuleConfiguration declared, PipelineConfiguration pipeline) =>
        Mismatch(module, declared.MaxStations > 0, InputSchema.Of(pipeline, declared));

    /// <summary>Tells the modules of a pipeline which fields it declares. None of them may have a mismatch.</summary>
    public static void Announce(IReadOnlyDictionary<string, IModule> modules, PipelineConfiguration pipeline)
    {
        foreach (var declared in pipeline.Modules.Values.Where(module => module.Enabled))
            ModuleInstances.InputOf(modules.GetValueOrDefault(declared.Name))?.Expect(InputSchema.Of(pipeline, declared));
    }
}
