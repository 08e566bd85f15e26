using Analytics.Actors.Core.Modules;
using Analytics.Actors.Modules.Workers.Output;

namespace Analytics.Actors.Modules.Workers;

/// <summary>A module that adds a version to the results of a C# module.</summary>
internal interface IVersionedModule : IModule
{
    IModule Code { get; }

    string Version { get; }

    /// <summary>Receives the output, the exceptions and the losses of the calls.</summary>
    WorkerLog? Log { get; }
}

/// <summary>Checks and calls vectorized C# modules.</summary>
internal static class VectorizedCode
{
    /// <summary>Returns why a C# module does not match the <c>vectorized</c> setting of its declaration, or null if it matches.</summary>
    public static string? Mismatch(bool isVectorized, IModule module) => (isVectorized, Unwrap(module)) switch
    {
        (true, not VectorizedModule and var code) =>
            $"the pipeline declares the module as \"vectorized\", but {ModuleInstances.TypeOf(code).Name} takes one station per call. "
            + $"Take and return dictionaries by station id, derive the class from {typeof(VectorizedModule).FullName}, or remove \"vectorized\"",
        (false, VectorizedModule code) => $"{ModuleInstances.TypeOf(code).Name} is a vectorized module. Add \"vectorized\": true to the module in the pipeline",
        _ => null,
    };

    /// <summary>Returns the outcomes in the order of the inputs. An exception from the module fails the whole group.</summary>
    public static async ValueTask<CallOutcome[]> CallAsync(IModule? module, ModuleInput[] inputs, CancellationToken cancellation)
    {
        if (module is null) return Array.ConvertAll(inputs, _ => CallOutcome.WithoutCode);
        if (Unwrap(module) is not VectorizedModule code) return await CallEachAsync(module, inputs, cancellation).ConfigureAwait(false);
        var version = (module as IVersionedModule)?.Version;
        using var scope = ModuleScope.Enter((module as IVersionedModule)?.Log, inputs is [var only] ? only.Station : null);
        using var reflection = ModuleScope.EnterReflection(ModuleInstances.TypeOf(code));
        StationOutcomes outcomes;
        try
        {
            outcomes = await code.CallCheckedAsync(inputs, cancellation).ConfigureAwait(false);
        }
        catch (Exception failure) when (!cancellation.IsCancellationRequested)
        {
            scope?.Raised(failure);
            throw;
        }

        return Array.ConvertAll(inputs, input =>
        {
            var (result, failure) = outcomes.Find(input.Station);
            if (failure is null) scope?.Returned(result);
            else scope?.Raised(failure);
            return failure is null ? ModuleErrors.Outcome(result with { Version = version }) : ModuleErrors.Outcome(failure, module);
        });
    }

    private static IModule Unwrap(IModule module) => (module as IVersionedModule)?.Code ?? module;

    // The module could not be loaded, or a new pipeline version has replaced it while the calls were queued.
    private static async ValueTask<CallOutcome[]> CallEachAsync(IModule module, ModuleInput[] inputs, CancellationToken cancellation)
    {
        var outcomes = new CallOutcome[inputs.Length];
        for (var index = 0; index < inputs.Length; index++)
        {
            cancellation.ThrowIfCancellationRequested();
            try
            {
                outcomes[index] = ModuleErrors.Outcome(await module.CallAsync(inputs[index], cancellation).ConfigureAwait(false));
            }
            catch (Exception failure)
            {
                outcomes[index] = ModuleErrors.Outcome(failure, module);
            }
        }

        return outcomes;
    }
}
