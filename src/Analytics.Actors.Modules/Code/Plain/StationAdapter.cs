using Analytics.Actors.Core.Modules;
using Analytics.Actors.Modules.Workers;

namespace Analytics.Actors.Modules.Code.Plain;

/// <summary>Calls a plain class with one station.</summary>
internal sealed class StationAdapter(string name, StationSignature signature, object instance) : IModuleAdapter
{
    public string Name => name;

    public Type UserType => instance.GetType();

    public object Instance => instance;

    public ITypedInput? Input => signature.Input;

    public bool? KeepsState => signature.KeepsState;

    public async ValueTask<ModuleResult> CallAsync(ModuleInput input, CancellationToken cancellation)
    {
        var arguments = signature.ArgumentsOf(input, cancellation);
        var result = PlainResults.Of(await signature.Method.InvokeAsync(instance, arguments).ConfigureAwait(false));
        return signature.Complete(result, arguments);
    }
}
