using System.Runtime.InteropServices;
using System.Text.Json;

namespace Analytics.Actors.Core.Modules;

/// <param name="DueMs">Null to cancel the timer.</param>
internal readonly record struct TimerChange(string Name, long? DueMs);

internal readonly record struct OutgoingItem(string Topic, string Key, ReadOnlyMemory<byte> Json);

/// <summary>What a call has requested through its <see cref="CallContext"/>. The engine checks it, so the values may be invalid.</summary>
/// <param name="Forgets">True to delete the private state and the earlier timers.</param>
internal sealed record CallEffects(IReadOnlyList<TimerChange> Timers, IReadOnlyList<OutgoingItem> Items, bool Forgets)
{
    // An item that is too deep must reach the check that names it.
    private static readonly JsonDocumentOptions Deep = new() { MaxDepth = 1_000 };

    /// <summary>The effects of a call that had a context, and has not used it.</summary>
    public static CallEffects None { get; } = new([], [], false);

    public bool IsEmpty => Timers.Count == 0 && Items.Count == 0 && !Forgets;

    /// <summary>Reads the form of <see cref="ToJson"/>, which analytics_actors/call.py writes too. Returns null if the bytes do not have that form.</summary>
    public static CallEffects? Parse(ReadOnlySpan<byte> json)
    {
        if (json.SequenceEqual("{}"u8)) return None;
        try
        {
            var root = JsonElement.Parse(json, Deep);
            TimerChange[] timers = root.TryGetProperty("timers", out var changes) ? [.. changes.EnumerateObject().Select(ReadTimer)] : [];
            OutgoingItem[] items = root.TryGetProperty("items", out var sent) ? [.. sent.EnumerateArray().Select(ReadItem)] : [];
            return new CallEffects(timers, items, root.TryGetProperty("forget", out _));
        }
        catch (Exception malformed) when (malformed is JsonException or InvalidOperationException or FormatException or KeyNotFoundException)
        {
            return null;
        }
    }

    /// <summary>Returns an object with the fields <c>timers</c>, <c>items</c> and <c>forget</c>. It omits those that are empty.</summary>
    public byte[] ToJson() => ResultWriter.Write(json =>
    {
        if (Timers.Count > 0) WriteTimers(json);
        if (Items.Count > 0) WriteItems(json);
        if (Forgets) json.WriteBoolean("forget", true);
    });

    private static TimerChange ReadTimer(JsonProperty timer) => new(timer.Name, timer.Value.ValueKind == JsonValueKind.Null ? null : timer.Value.GetInt64());

    private static OutgoingItem ReadItem(JsonElement sent) => new(
        sent.GetProperty("topic").GetString() ?? "", sent.GetProperty("key").GetString() ?? "",
        JsonMarshal.GetRawUtf8Value(sent.GetProperty("item")).ToArray());

    private void WriteTimers(Utf8JsonWriter json)
    {
        json.WriteStartObject("timers");
        foreach (var (name, dueMs) in Timers)
        {
            if (dueMs is null) json.WriteNull(name);
            else json.WriteNumber(name, dueMs.Value);
        }
        json.WriteEndObject();
    }

    private void WriteItems(Utf8JsonWriter json)
    {
        json.WriteStartArray("items");
        foreach (var item in Items)
        {
            json.WriteStartObject();
            json.WriteString("topic", item.Topic);
            json.WriteString("key", item.Key);
            json.WritePropertyName("item");
            json.WriteRawValue(item.Json.Span, skipInputValidation: true);
            json.WriteEndObject();
        }
        json.WriteEndArray();
    }
}
