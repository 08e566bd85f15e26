using Analytics.Actors.Core.Modules;
using Analytics.Actors.Node.Modules;

namespace Analytics.Actors.Modules.Code.Plain;

/// <summary>Turns a class with a method <c>Call</c> or <c>CallAsync</c> into the interfaces that the engine knows.</summary>
internal static class PlainClass
{
    private const string StationExample = "public Result? Call(Input input, State state)";

    private const string GroupExample =
        "public Dictionary<string, Result?> Call(IReadOnlyDictionary<string, Input> inputs, IReadOnlyDictionary<string, State> state)";

    private const string HandlerExample = "public Upload? Call(string batchId, IReadOnlyList<Result> results, string[] failed)";

    /// <summary>Checks the signature, and returns a function that adapts an instance.</summary>
    /// <param name="name">The name under which the module or the handler runs.</param>
    /// <param name="mustTakeGroups">True if the pipeline is known to declare the module as vectorized.</param>
    /// <exception cref="ModuleLoadException">The signature is not valid. The message shows a valid one.</exception>
    public static Func<object, IModule> AdapterOf(Type type, string name, bool isHandler, bool mustTakeGroups = false)
    {
        var isVectorized = mustTakeGroups;
        try
        {
            var method = new PlainMethod(type);
            if (isHandler)
            {
                var handler = new HandlerSignature(method);
                return instance => handler.Adapt(name, instance);
            }

            isVectorized |= StationSignature.TakesGroups(method);
            var signature = new StationSignature(method, isVectorized);
            return instance => isVectorized ? new GroupAdapter(name, signature, instance) : new StationAdapter(name, signature, instance);
        }
        catch (Exception wrong) when (wrong is ModuleLoadException or InvalidOperationException or NotSupportedException)
        {
            // The serializer throws the other exceptions, for example if two members have one name.
            var (kind, example) = isHandler ? ("batch handler", HandlerExample) : ("module", isVectorized ? GroupExample : StationExample);
            throw new ModuleLoadException(
                $"{type} is not a valid {kind}: {wrong.Message.TrimEnd('.')}. A valid signature, whose last parameter is optional, is: {example}", wrong);
        }
    }
}
