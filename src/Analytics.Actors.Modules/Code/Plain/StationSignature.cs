using System.Collections;
using System.Reflection;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Modules.Code.Plain.Binding;
using Analytics.Actors.Modules.Workers;
using Analytics.Actors.Node.Modules;

namespace Analytics.Actors.Modules.Code.Plain;

/// <summary>The parameters of a plain module. A vectorized module takes and returns the same values in dictionaries by station id.</summary>
internal sealed class StationSignature
{
    private const int None = -1;

    /// <exception cref="ModuleLoadException">The signature is not valid.</exception>
    public StationSignature(PlainMethod method, bool isVectorized)
    {
        Method = method;
        if (method.Parameters.Length == 0) throw new ModuleLoadException("the method has no parameter for the input");
        ValueTypes = Array.ConvertAll(method.Parameters, parameter => ValueTypeOf(parameter, isVectorized));
        foreach (var (parameter, type) in method.Parameters.Zip(ValueTypes))
        {
            if (type == typeof(ModuleInput)) continue;
            if (type == typeof(CallContext) && ContextPosition == None)
            {
                ContextPosition = parameter.Position;
                continue;
            }
            var isState = parameter.Name == "state" || (isVectorized && parameter.Name == "states");
            if (parameter.Position == 0)
            {
                var reader = isState || type is null ? null : new ValueReaders().For(type) as ObjectReader;
                Input = reader is not null ? new InputBinder(reader)
                    : throw new ModuleLoadException($"the first parameter is {PlainMethod.Spell(parameter)}, but must be a record or a class for the input");
            }
            else if (isState && State is null && type is not null)
            {
                StatePosition = parameter.Position;
                State = new PlainState(type, canBeReplaced: isVectorized && !parameter.ParameterType.Name.StartsWith("IReadOnly", StringComparison.Ordinal));
            }
            else if (type is not null)
            {
                throw Unknown(parameter);
            }
        }

        PlainResults.Check(isVectorized ? OutcomeTypeOf(method.ResultType) : method.ResultType);
    }

    public PlainMethod Method { get; }

    /// <summary>For each parameter, the type of one station's value. Null for a cancellation token.</summary>
    public Type?[] ValueTypes { get; }

    public InputBinder? Input { get; }

    public PlainState? State { get; }

    public int StatePosition { get; } = None;

    public int ContextPosition { get; } = None;

    /// <summary>Timers count as a state. Null if the method has no parameter for either, but can read a state from the raw input.</summary>
    public bool? KeepsState => State is not null || ContextPosition != None ? true : ValueTypes.Contains(typeof(ModuleInput)) ? null : false;

    public static bool TakesGroups(PlainMethod method) => method.Parameters is [var first, ..] && DictionaryValueOf(first.ParameterType) is not null;

    public static Type DictionaryOf(Type value) => typeof(Dictionary<,>).MakeGenericType(typeof(string), value);

    /// <summary>Returns the arguments for one station.</summary>
    public object?[] ArgumentsOf(ModuleInput input, CancellationToken cancellation)
    {
        var arguments = new object?[ValueTypes.Length];
        for (var position = 0; position < arguments.Length; position++)
        {
            if (ValueTypes[position] is null) arguments[position] = cancellation;
            else if (position == StatePosition) arguments[position] = State!.Read(input);
            else if (position == ContextPosition) arguments[position] = CallContext.Of(input, SerializeItem);
            else if (position == 0 && Input is not null) arguments[position] = Input.Bind(input);
            else arguments[position] = input;
        }

        return arguments;
    }

    /// <summary>Adds the state, the timers and the items that a call has left in its arguments.</summary>
    public ModuleResult Complete(ModuleResult result, object?[] arguments)
    {
        if (ContextPosition != None) result = result with { Effects = ((CallContext)arguments[ContextPosition]!).ToEffects() };
        return State is null ? result : WithState(result, arguments[StatePosition]);
    }

    private static byte[] SerializeItem(object item) => ResultSerializer.Serialize(item, "item");

    private ModuleResult WithState(ModuleResult result, object? state)
    {
        if (!result.State.IsEmpty)
            throw new ModuleCallException("the method has a parameter \"state\", and also returns a ModuleResult with a state. Use only one of them");
        return result.WithState(State!.Write(state));
    }

    private static Type? ValueTypeOf(ParameterInfo parameter, bool isVectorized)
    {
        if (parameter.ParameterType == typeof(CancellationToken)) return null;
        if (!isVectorized) return parameter.ParameterType;
        return DictionaryValueOf(parameter.ParameterType)
            ?? throw new ModuleLoadException($"the module is vectorized, so the parameter {PlainMethod.Spell(parameter)} must be a dictionary by station id");
    }

    private static Type? DictionaryValueOf(Type type) => type.GenericTypeArguments is [_, var value] && DictionaryOf(value).IsAssignableTo(type) ? value : null;

    private static Type OutcomeTypeOf(Type returned)
    {
        var isDictionary = DictionaryValueOf(returned) is not null || returned.IsAssignableTo(typeof(IDictionary));
        return isDictionary && returned.GenericTypeArguments is [var key, var value] && key == typeof(string) ? value
            : throw new ModuleLoadException($"the module is vectorized, so it must return a dictionary by station id, not {TypeNames.Of(returned)}");
    }

    private static ModuleLoadException Unknown(ParameterInfo parameter) => new(
        $"the node cannot supply the parameter {PlainMethod.Spell(parameter)}. After the input, the method can take a parameter named \"state\", "
        + "a CallContext, a CancellationToken and the ModuleInput. The constructor takes settings and services");
}
