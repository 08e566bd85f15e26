using System.Reflection;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Modules.Code.Plain.Binding;
using Analytics.Actors.Modules.Workers;
using Analytics.Actors.Node.Modules;

namespace Analytics.Actors.Modules.Code.Plain;

/// <summary>The parameters of a plain batch handler. As in Python, the batch id and the results come first, and the others bind by name.</summary>
internal sealed class HandlerSignature
{
    private static readonly Dictionary<string, InputField> Optional = new InputField[]
    {
        new("failed", FieldType.Text, 1), new("missing", FieldType.Text, 1), new("revision", FieldType.Number),
        new("expected_count", FieldType.Number), new("module", FieldType.Text), new("version", FieldType.Text),
    }.ToDictionary(field => BoundMember.Normalize(field.Name));

    private readonly PlainMethod method;
    private readonly Func<ModuleInput, CancellationToken, object?>[] sources;

    /// <exception cref="ModuleLoadException">The signature is not valid.</exception>
    public HandlerSignature(PlainMethod method)
    {
        this.method = method;
        if (method.Parameters is not [var first, _, ..] || first.ParameterType != typeof(string))
            throw new ModuleLoadException("the first two parameters must be the batch id and the list of results");
        sources = Array.ConvertAll(method.Parameters, SourceOf);
        // A handler that only sends the results elsewhere uploads nothing.
        if (method.ResultType != typeof(void)) PlainResults.Check(method.ResultType);
    }

    public IModule Adapt(string name, object instance) => new Adapter(name, this, instance);

    private static Func<ModuleInput, CancellationToken, object?> SourceOf(ParameterInfo parameter)
    {
        if (parameter.Position == 0) return (input, _) => input.Station;
        if (parameter.ParameterType == typeof(CancellationToken)) return (_, cancellation) => cancellation;
        if (parameter.ParameterType == typeof(BatchResults)) return (input, _) => HandlerModule.Read(input);
        if (parameter.ParameterType == typeof(IReadOnlyList<StationResult>)) return (input, _) => HandlerModule.Read(input).Results;
        var field = parameter.Position == 1 ? new("results", FieldType.Object, 1) : Optional.GetValueOrDefault(BoundMember.Normalize(parameter.Name!))
            ?? throw new ModuleLoadException($"the node cannot supply the parameter {PlainMethod.Spell(parameter)}. After the results, the method can take "
                + "failed, missing, revision, expectedCount, module, version and a CancellationToken. A handler has no state");
        var reader = new ValueReaders().For(parameter.ParameterType, new NullabilityInfoContext().Create(parameter));
        if (!reader.Accepts(field))
        {
            var expected = NaturalTypes.Of(field with { IsAlwaysPresent = true }, "Result");
            throw new ModuleLoadException($"the parameter {PlainMethod.Spell(parameter)} must have a type such as {expected}");
        }

        return (input, _) =>
        {
            try
            {
                return reader.Read(input.Fragments[0].Fragment!, field.Name);
            }
            catch (BindingException wrong)
            {
                throw new ModuleCallException($"the handler's {parameter.Name}{wrong.Path} {wrong.Message}");
            }
        };
    }

    private sealed class Adapter(string name, HandlerSignature signature, object instance) : IModuleAdapter
    {
        public string Name => name;

        public Type UserType => instance.GetType();

        public object Instance => instance;

        public async ValueTask<ModuleResult> CallAsync(ModuleInput input, CancellationToken cancellation)
        {
            var arguments = Array.ConvertAll(signature.sources, source => source(input, cancellation));
            return PlainResults.Of(await signature.method.InvokeAsync(instance, arguments).ConfigureAwait(false));
        }
    }
}
