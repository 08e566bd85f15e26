using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace Analytics.Actors.Core.Modules.States;

/// <summary>Serializes private states. Invariant: the next call receives the same state, or the writer gets a <see cref="StateLoss"/>.</summary>
internal static class StateSerializer
{
    private static readonly ConditionalWeakTable<JsonSerializerOptions, JsonSerializerOptions> Extended = [];

    // Options share their metadata only if they have the same resolver, and some modules create their options in each call.
    private static readonly ConditionalWeakTable<IJsonTypeInfoResolver, IJsonTypeInfoResolver> Resolvers = [];

    /// <summary>Returns options that also cover fields, members without a public setter, NaN and infinity. They read what the given ones wrote.</summary>
    public static JsonSerializerOptions Extend(JsonSerializerOptions? options) => Extended.GetValue(options ?? JsonSerializerOptions.Default, given =>
    {
        var resolver = given.TypeInfoResolver ?? JsonSerializerOptions.Default.TypeInfoResolver!;
        return new JsonSerializerOptions(given)
        {
            IncludeFields = true,
            NumberHandling = given.NumberHandling | JsonNumberHandling.AllowNamedFloatingPointLiterals,
            TypeInfoResolver = Resolvers.GetValue(resolver, plain => plain.WithAddedModifier(RestorableMembers.AddStateSetters)),
        };
    });

    /// <summary>True for the exceptions by which the serializer rejects a type, whatever its values are.</summary>
    public static bool IsUnsupportedType(Exception failure) => failure is NotSupportedException or InvalidOperationException;

    /// <param name="read">Deserializes the state as the next call does.</param>
    public static StateLoss? FindLoss(object state, Func<object?> read)
    {
        try
        {
            return StateComparison.FindLoss(state, read());
        }
        catch (Exception failure)
        {
            // The constructors and setters of the state can throw anything.
            return new StateLoss("", $"cannot be read by the next call. Use concrete types with public constructors. {failure.Message.TrimEnd('.')}");
        }
    }
}
