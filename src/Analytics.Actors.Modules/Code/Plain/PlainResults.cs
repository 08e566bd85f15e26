using System.Runtime.CompilerServices;
using System.Runtime.ExceptionServices;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Modules.Workers;
using Analytics.Actors.Node.Modules;

namespace Analytics.Actors.Modules.Code.Plain;

/// <summary>Turns what a plain class returns into an outcome.</summary>
internal static class PlainResults
{
    private static readonly Type[] OpenTypes = [typeof(object), typeof(ModuleResult), typeof(JsonElement), typeof(JsonNode), typeof(JsonObject)];

    /// <exception cref="ModuleLoadException">No value of the type is a JSON object with names.</exception>
    public static void Check(Type declared)
    {
        var type = Nullable.GetUnderlyingType(declared) ?? declared;
        if (OpenTypes.Contains(type) || type.IsDefined(typeof(JsonConverterAttribute), inherit: false)) return;
        var hasNoNames = type == typeof(void) || type.IsAssignableTo(typeof(ITuple)) || type.IsAssignableTo(typeof(Task));
        if (hasNoNames || ResultSerializer.Form.GetTypeInfo(type).Kind is not (JsonTypeInfoKind.Object or JsonTypeInfoKind.Dictionary))
            throw new ModuleLoadException($"a result is a JSON object, so its type must be a record, a class or a dictionary, not {TypeNames.Of(declared)}");
    }

    /// <summary>Throws a value that is an exception.</summary>
    public static ModuleResult Of(object? value)
    {
        if (value is null) return ModuleResult.Nothing;
        if (value is ModuleResult result) return result;
        if (value is Exception failure) ExceptionDispatchInfo.Throw(failure);
        if (value is Task) throw new ModuleCallException("the result is a task. Await it, or declare the method with the return type Task<T>");
        return ModuleResult.FromJson(ResultSerializer.Serialize(value));
    }
}
