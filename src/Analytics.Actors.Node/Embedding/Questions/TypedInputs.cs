using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Modules.Code.Plain.Binding;
using Analytics.Actors.Modules.Workers;
using Analytics.Actors.Node.Modules;

namespace Analytics.Actors.Node.Embedding.Questions;

/// <summary>Binds the inputs of modules to the types that an application asks for. It keeps one binder per pipeline version, module and type.</summary>
/// <param name="warn">Receives a warning about a property that receives no value.</param>
internal sealed class TypedInputs(Action<string> warn)
{
    private readonly ConditionalWeakTable<PipelineConfiguration, ConcurrentDictionary<(string Module, Type Type), InputBinder>> binders = [];

    /// <summary>Returns the function that converts an input. Both throw <see cref="InvalidOperationException"/> if the type does not fit.</summary>
    public Func<ModuleInput, T> For<T>(PipelineConfiguration pipeline, ModuleConfiguration module)
        where T : class
    {
        if (typeof(T) == typeof(ModuleInput)) return input => (T)(object)input;
        var binder = binders.GetOrCreateValue(pipeline).GetOrAdd((module.Name, typeof(T)), key => Create(key.Type, pipeline, module));
        return input =>
        {
            try
            {
                return (T)binder.Bind(input);
            }
            catch (ModuleCallException wrong)
            {
                throw new InvalidOperationException($"Cannot read the input of module {module.Name} for station {input.Station}: {wrong.Message}.");
            }
        };
    }

    private InputBinder Create(Type type, PipelineConfiguration pipeline, ModuleConfiguration module)
    {
        var subject = $"the input of module {module.Name} as {TypeNames.Of(type)}";
        try
        {
            var reader = new ValueReaders(problem => warn($"Reading {subject}: {problem}")).For(type) as ObjectReader
                ?? throw new ModuleLoadException("the type must be a record, a class or ModuleInput");
            var binder = new InputBinder(reader);
            var schema = InputSchema.Of(pipeline, module);
            if (binder.Mismatch(schema) is { } mismatch) throw new ModuleLoadException(mismatch);
            binder.Expect(schema);
            return binder;
        }
        catch (ModuleLoadException unsupported)
        {
            throw new InvalidOperationException($"Cannot read {subject}: {unsupported.Message}.");
        }
    }
}
