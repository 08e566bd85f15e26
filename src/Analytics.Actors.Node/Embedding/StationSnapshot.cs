using System.Collections.ObjectModel;
using System.Text.Json;
using System.Text.Json.Serialization;
using Analytics.Actors.Modules.Code.Plain;
using Analytics.Actors.Modules.Code.Plain.Binding;
using Analytics.Actors.Node.Embedding.Questions;

namespace Analytics.Actors.Node.Embedding;

/// <summary>An immutable copy of a station's state. It can be serialized as JSON.</summary>
public sealed class StationSnapshot
{
    /// <summary>Gets the station id, in the letter case of the pipeline.</summary>
    public required string Id { get; init; }

    /// <summary>Gets the id of the node that has answered.</summary>
    public string Node { get; init; } = "";

    /// <summary>Gets whether an operator has paused the station.</summary>
    public bool IsPaused { get; init; }

    /// <summary>Gets the number of module calls that are waiting or running. The states and the outcomes do not reflect these calls yet.</summary>
    public int PendingCalls { get; init; }

    /// <summary>Gets the station's windows that have data, by topic. Global topics belong to no station.</summary>
    public IReadOnlyDictionary<string, WindowSnapshot> Windows { get; init; } = ReadOnlyDictionary<string, WindowSnapshot>.Empty;

    /// <summary>Gets the private states, by module.</summary>
    public IReadOnlyDictionary<string, JsonElement> States { get; init; } = ReadOnlyDictionary<string, JsonElement>.Empty;

    /// <summary>
    /// Gets the outcome of each module's last call. Nodes keep outcomes only in memory. After a restart or a move of the shard, a module has no entry until
    /// its next call. After a passivation, the entry or its result can be absent.
    /// </summary>
    public IReadOnlyDictionary<string, ModuleOutcome> Outcomes { get; init; } = ReadOnlyDictionary<string, ModuleOutcome>.Empty;

    internal SnapshotChecks Checks { get; set; } = SnapshotChecks.None;

    /// <summary>Returns a module's private state as the module's next call would receive it, or null if the station has none.</summary>
    /// <remarks>As in a call, a member that the stored state lacks keeps its initial value.</remarks>
    /// <exception cref="ArgumentException">The pipeline lacks the module.</exception>
    /// <exception cref="InvalidOperationException">The state has a member that <typeparamref name="T"/> lacks, or a value that does not fit.</exception>
    public T? GetState<T>(string module)
        where T : class
    {
        Checks.RequireModule(module);
        if (!States.TryGetValue(module, out var state)) return null;
        try
        {
            return (T?)PlainState.ReadExactly(state, typeof(T));
        }
        catch (JsonException wrong)
        {
            throw new InvalidOperationException(
                $"Cannot read the state of module {module} for station {Id} as {typeof(T).Name}. Use the module's state class, or read States. {wrong.Message}",
                wrong);
        }
    }

    /// <summary>Returns the result of a module's last call, or null if <see cref="Outcomes"/> has no result.</summary>
    /// <remarks>The result binds as in an upload.</remarks>
    /// <exception cref="ArgumentException">The pipeline lacks the module.</exception>
    /// <exception cref="InvalidOperationException">The result does not fit <typeparamref name="T"/>. The message names the property.</exception>
    public T? GetResult<T>(string module)
        where T : class
    {
        Checks.RequireModule(module);
        if (Outcomes.GetValueOrDefault(module)?.Result is not { } result) return null;
        try
        {
            return Checks.BinderOf<T>(module).BindResult(result, Id);
        }
        catch (BindingException wrong)
        {
            throw new InvalidOperationException(
                $"Cannot read the result of module {module} for station {Id}: {typeof(T).Name}{wrong.Path} {wrong.ProblemOfResult}.");
        }
    }
}

/// <summary>One window of a station.</summary>
public sealed class WindowSnapshot
{
    /// <summary>Gets the JSON object with the fields that the window contributes to a module input.</summary>
    public required JsonElement Fields { get; init; }

    /// <summary>Gets the time of the newest entry, or null if it is unknown.</summary>
    public DateTimeOffset? Newest { get; init; }

    /// <summary>Gets the reason why the data does not fit the topic's shape, or null. After a failure, <see cref="Fields"/> is empty.</summary>
    public string? Failure { get; init; }
}

/// <summary>The final outcome of a module call.</summary>
public sealed class ModuleOutcome
{
    /// <summary>Gets how the call has ended.</summary>
    public required OutcomeKind Kind { get; init; }

    /// <summary>Gets when the call has ended.</summary>
    public DateTimeOffset Time { get; init; }

    /// <summary>Gets the reason why the call has no result, or null if it has one.</summary>
    public string? Reason { get; init; }

    /// <summary>Gets the JSON object that the module has returned. It is null for other outcomes, and after a passivation of the station.</summary>
    public JsonElement? Result { get; init; }
}

/// <summary>The ways in which a module call ends.</summary>
[JsonConverter(typeof(JsonStringEnumConverter<OutcomeKind>))]
public enum OutcomeKind
{
    /// <summary>The module has returned a result.</summary>
    Result,

    /// <summary>The module has returned no result.</summary>
    NoResult,

    /// <summary>The call has failed after its retries, or has timed out.</summary>
    Error,
}
