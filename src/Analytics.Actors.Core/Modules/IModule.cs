namespace Analytics.Actors.Core.Modules;

/// <summary>
/// An analysis module: computes a result from the input of one station. The node collects the results into batches and writes them to the
/// module's output topic.
/// </summary>
/// <remarks>The pipeline never runs two calls for the same station at once. Calls for different stations run concurrently, so
/// implementations must be thread-safe. Calls run outside the shard thread, so a module may be slow and may do I/O. Calls are
/// at-least-once, so side effects must be idempotent.</remarks>
public interface IModule
{
    /// <summary>The module's name, as declared under <c>modules</c> in the pipeline file.</summary>
    string Name { get; }

    /// <summary>Computes the result for one station.</summary>
    /// <param name="input">An immutable snapshot of the station's windows, taken when the call was triggered.</param>
    /// <param name="cancellation">Cancelled when the call exceeds <c>callTimeout</c> or the node stops.</param>
    /// <returns>One JSON object, or <see cref="ModuleResult.NoResult"/> or <see cref="ModuleResult.Nothing"/> if there is no
    /// result.</returns>
    /// <remarks>An exception fails the attempt. The node retries the call as configured by <c>retries</c> and <c>retryDelay</c>. If the
    /// last attempt fails too, its error is the outcome of the call.</remarks>
    ValueTask<ModuleResult> CallAsync(ModuleInput input, CancellationToken cancellation);
}

/// <summary>A base class for modules that compute their result without awaiting anything.</summary>
public abstract class SynchronousModule : IModule
{
    /// <inheritdoc />
    public abstract string Name { get; }

    /// <summary>
    /// Computes the result for one station. See <see cref="IModule.CallAsync"/> for the parameters, the result and the handling of
    /// exceptions.
    /// </summary>
    public abstract ModuleResult Call(ModuleInput input, CancellationToken cancellation);

    ValueTask<ModuleResult> IModule.CallAsync(ModuleInput input, CancellationToken cancellation) =>
        ValueTask.FromResult(Call(input, cancellation));
}

/// <summary>The return value of a module call: one JSON object, or no result. The default value is <see cref="Nothing"/>.</summary>
public readonly struct ModuleResult
{
    /// <summary>
    /// The maximum size of a module's private state for one station, in bytes of JSON (256 KiB). A larger state fails the attempt.
    /// </summary>
    public const int StateBytesMax = 256 * 1024;

    private const int LevelsMax = 64;
    private const int ReasonLengthMax = 300;

    private ModuleResult(ReadOnlyMemory<byte> json, string? reason = null)
    {
        Json = json;
        Reason = reason;
    }

    /// <summary>The module has no result for this station in this call. This is not an error.</summary>
    public static ModuleResult Nothing => default;

    /// <summary>True if the module returned no result.</summary>
    public bool IsNothing => Json.IsEmpty;

    /// <summary>The result object as UTF-8 JSON. Empty if there is no result.</summary>
    public ReadOnlyMemory<byte> Json { get; }

    /// <summary>The reason that was passed to <see cref="NoResult"/>. Null if there is a result, or if the module gave no reason.</summary>
    public string? Reason { get; }

    /// <summary>The state that was passed to <see cref="WithState"/>. Empty if the call leaves the state unchanged.</summary>
    public ReadOnlyMemory<byte> State { get; private init; }

    /// <summary>The version of the code that computed this result, or null if it is unknown.</summary>
    internal string? Version { get; init; }

    /// <summary>Null if the module takes no <see cref="CallContext"/>.</summary>
    internal CallEffects? Effects { get; init; }

    /// <summary>What <see cref="State"/> lacks of the object that it was serialized from. The host warns of it.</summary>
    internal States.StateLoss? StateLoss { get; init; }

    /// <summary>
    /// Returns this result, or this absence of a result, with the module's new private state for the station. The node checkpoints the
    /// state together with the outcome and passes it to the next call as <see cref="ModuleInput.State"/>. The state is never uploaded.
    /// </summary>
    /// <param name="json">One JSON object in UTF-8, at most <see cref="StateBytesMax"/> bytes long. <c>{}</c> deletes the state. The bytes
    /// are not copied, so do not change them afterwards.</param>
    public ModuleResult WithState(ReadOnlyMemory<byte> json) => this with { State = json };

    /// <summary>
    /// The module has no result for this station in this call, and says why. This is not an error, so the call is not retried.
    /// </summary>
    /// <param name="reason">What is missing, for example <c>"the grid contains no power values"</c>. <c>analytics station ID why</c> shows
    /// the reason. It is reduced to one line of at most 300 characters.</param>
    public static ModuleResult NoResult(string reason)
    {
        ArgumentNullException.ThrowIfNull(reason);
        var text = reason.AsSpan().Trim();
        if (text.Length == reason.Length && text.Length is > 0 and <= ReasonLengthMax && !text.ContainsAnyExceptInRange(' ', '~'))
            return new ModuleResult(default, reason);
        var line = new System.Text.StringBuilder();
        // Enumerating runes replaces an unpaired surrogate, including one that the cut leaves behind.
        foreach (var rune in (text.Length > ReasonLengthMax ? text[..(ReasonLengthMax - 3)] : text).EnumerateRunes())
        {
            if (rune.IsBmp) line.Append(System.Text.Rune.IsControl(rune) ? ' ' : (char)rune.Value);
            else line.Append(rune.ToString());
        }

        if (text.Length > ReasonLengthMax) line.Append("...");
        return line.Length == 0 ? Nothing : new ModuleResult(default, line.ToString());
    }

    /// <summary>Creates a result from serialized JSON. The bytes are not copied, so do not change them afterwards.</summary>
    /// <param name="json">One JSON object in UTF-8, nested at most 64 levels deep and without unpaired surrogates. Empty memory means
    /// <see cref="Nothing"/>.</param>
    /// <remarks>This method does not validate the bytes. The node validates them after the call, and invalid bytes fail the call with an
    /// error.</remarks>
    public static ModuleResult FromJson(ReadOnlyMemory<byte> json) => new(json);

    /// <summary>
    /// Returns why the bytes are not a valid result, or null for one UTF-8 JSON object whose strings can be decoded. The host validates a
    /// result before it passes the result to a shard, so that a result that cannot be written to an upload fails only its own station.
    /// </summary>
    internal static string? Validate(ReadOnlySpan<byte> json, string subject = "the module result")
    {
        if (!System.Text.Unicode.Utf8.IsValid(json)) return $"{subject} is not valid UTF-8";
        // The fast scanner accepts valid results. The slower reader below produces the error message.
        if (json is [(byte)'{', ..] && Records.Json.JsonScanner.SkipValue(json, 0, LevelsMax) == json.Length) return null;
        var reader = new System.Text.Json.Utf8JsonReader(json, new() { MaxDepth = LevelsMax });
        try
        {
            if (!reader.Read() || reader.TokenType != System.Text.Json.JsonTokenType.StartObject)
                return $"{subject} is not a JSON object";
            while (reader.Read())
            {
                if (reader.ValueIsEscaped && Records.Json.JsonText.HasLoneSurrogate(reader.ValueSpan))
                    return $"{subject} contains a string with an unpaired surrogate";
            }

            return null;
        }
        catch (System.Text.Json.JsonException failure)
        {
            return $"{subject} is not a JSON object: {failure.Message}";
        }
    }

    /// <summary>Returns why the bytes are not a valid private state, or null if they are valid or empty.</summary>
    internal static string? ValidateState(ReadOnlySpan<byte> json) =>
        json.IsEmpty ? null
        : json.Length > StateBytesMax
            ? FormattableString.Invariant(
                $"the module state is {json.Length} bytes, which exceeds the limit of {StateBytesMax} bytes. Keep less data in it.")
        : Validate(json, "the module state");

    /// <summary>
    /// Creates a result with a JSON writer, for example <c>ModuleResult.Write(json =&gt; json.WriteNumber("power", 7.5))</c>.
    /// </summary>
    /// <param name="write">Writes the properties of the result. This method writes the enclosing braces.</param>
    public static ModuleResult Write(Action<System.Text.Json.Utf8JsonWriter> write) => new(ResultWriter.Write(write));
}
