using System.Reflection;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Node.Modules;

namespace Analytics.Actors.Modules.Code.Plain;

/// <summary>The method <c>Call</c> or <c>CallAsync</c> of a plain class.</summary>
internal sealed class PlainMethod
{
    private readonly MethodInvoker invoker;
    private readonly Func<object?, ValueTask<object?>> complete;

    /// <exception cref="ModuleLoadException">The class has not exactly one such method, or the method cannot be called.</exception>
    public PlainMethod(Type type)
    {
        var candidates = CandidatesIn(type);
        if (candidates is not [var method])
            throw new ModuleLoadException($"it must have one public method named Call or CallAsync, but has {candidates.Count}");
        if (method.IsGenericMethod) throw new ModuleLoadException($"{method.Name} must not be generic");
        Parameters = method.GetParameters();
        if (Parameters.Append(method.ReturnParameter).Any(one => one.ParameterType is { IsByRef: true } or { IsByRefLike: true } or { IsPointer: true }))
            throw new ModuleLoadException($"{method.Name} must not use ref, in, out or a span");
        var returned = method.ReturnType;
        if (returned == typeof(void) && method.IsDefined(typeof(System.Runtime.CompilerServices.AsyncStateMachineAttribute)))
            throw new ModuleLoadException($"{method.Name} is \"async void\", so the node cannot wait for it. Return a Task");

        invoker = MethodInvoker.Create(method);
        var definition = returned.IsGenericType ? returned.GetGenericTypeDefinition() : returned;
        if (definition == typeof(Task<>) || definition == typeof(ValueTask<>))
        {
            ResultType = returned.GenericTypeArguments[0];
            complete = typeof(PlainMethod).GetMethod(nameof(AwaitResultAsync), BindingFlags.NonPublic | BindingFlags.Static)!
                .MakeGenericMethod(ResultType).CreateDelegate<Func<object?, ValueTask<object?>>>();
        }
        else
        {
            var isTask = returned == typeof(Task) || returned == typeof(ValueTask);
            ResultType = isTask ? typeof(void) : returned;
            complete = isTask ? AwaitAsync : ValueTask.FromResult;
        }
    }

    public ParameterInfo[] Parameters { get; }

    /// <summary>The returned type without its task.</summary>
    public Type ResultType { get; }

    public static List<MethodInfo> CandidatesIn(Type type) => [.. type.GetMethods().Where(method => method.Name is "Call" or "CallAsync")];

    public static string Spell(ParameterInfo parameter) => $"\"{TypeNames.Of(parameter.ParameterType)} {parameter.Name}\"";

    public ValueTask<object?> InvokeAsync(object instance, object?[] arguments) => complete(invoker.Invoke(instance, arguments.AsSpan()));

    private static async ValueTask<object?> AwaitResultAsync<T>(object? task) => task switch
    {
        Task<T> running => await running.ConfigureAwait(false),
        ValueTask<T> running => await running.ConfigureAwait(false),
        _ => null,
    };

    private static async ValueTask<object?> AwaitAsync(object? task)
    {
        if (task is Task running) await running.ConfigureAwait(false);
        else if (task is ValueTask pending) await pending.ConfigureAwait(false);
        return null;
    }
}
