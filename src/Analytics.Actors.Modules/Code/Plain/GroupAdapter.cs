using System.Collections;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Modules.Workers;

namespace Analytics.Actors.Modules.Code.Plain;

/// <summary>Calls a plain class with a group of stations. An input, a result or a state that does not fit fails only its own station.</summary>
internal sealed class GroupAdapter(string name, StationSignature signature, object instance) : VectorizedModule, IModuleAdapter
{
    public override string Name => name;

    public Type UserType => instance.GetType();

    public object Instance => instance;

    public ITypedInput? Input => signature.Input;

    public bool? KeepsState => signature.KeepsState;

    public override async ValueTask<StationOutcomes> CallAsync(IReadOnlyList<ModuleInput> inputs, CancellationToken cancellation)
    {
        var outcomes = new StationOutcomes();
        var arguments = Array.ConvertAll(
            signature.ValueTypes, type => type is null ? cancellation : Activator.CreateInstance(StationSignature.DictionaryOf(type)));
        var stations = new Dictionary<string, object?[]>(StringComparer.Ordinal);
        foreach (var input in inputs)
        {
            try
            {
                var values = signature.ArgumentsOf(input, cancellation);
                foreach (var (argument, value) in arguments.Zip(values)) (argument as IDictionary)?.Add(input.Station, value);
                stations.Add(input.Station, values);
            }
            catch (Exception failure)
            {
                outcomes.Fail(input.Station, failure);
            }
        }

        if (stations.Count == 0) return outcomes;
        var returned = await signature.Method.InvokeAsync(instance, arguments).ConfigureAwait(false) as IDictionary
            ?? throw new ModuleCallException("the vectorized module returned no Dictionary. Return one by station id, which may be empty");
        if (returned.Keys.Cast<string>().FirstOrDefault(key => !stations.ContainsKey(key)) is { } unknown)
            throw new ModuleCallException($"the vectorized module returned an outcome for \"{unknown}\", which is not a key of its inputs");
        var states = signature.State is null ? null : (IDictionary?)arguments[signature.StatePosition];
        foreach (var (station, values) in stations)
        {
            try
            {
                var result = returned.Contains(station) ? PlainResults.Of(returned[station]) : outcomes[station];
                // The module may have replaced the entry.
                if (states is not null) values[signature.StatePosition] = states[station];
                outcomes[station] = signature.Complete(result, values);
            }
            catch (Exception failure)
            {
                outcomes.Fail(station, failure);
            }
        }

        return outcomes;
    }
}
