using System.Text.Json;

namespace Analytics.Actors.Charging.Ocpp;

/// <summary>
/// Converts payloads with field names such as <c>connector_id</c>. The Python library for OCPP passes this form to a backend.
/// </summary>
internal static class SnakeCase
{
    /// <summary>True for the fields of which every payload that a view needs has at least one.</summary>
    public static bool IsKnownField(ReadOnlySpan<byte> name) => name.Contains((byte)'_')
        && (name.SequenceEqual("connector_id"u8) || name.SequenceEqual("evse_id"u8) || name.SequenceEqual("transaction_id"u8)
            || name.SequenceEqual("transaction_info"u8) || name.SequenceEqual("meter_value"u8) || name.SequenceEqual("meter_stop"u8)
            || name.SequenceEqual("current_time"u8) || name.SequenceEqual("event_data"u8));

    /// <summary>Returns the JSON with all field names in camel case. Values stay as they are.</summary>
    public static ReadOnlySpan<byte> ToCamelCase(ReadOnlySpan<byte> json)
    {
        var converted = new byte[json.Length];
        var length = 0;
        var copied = 0;
        var reader = new Utf8JsonReader(json);
        while (reader.Read())
        {
            if (reader.TokenType != JsonTokenType.PropertyName) continue;
            var start = (int)reader.TokenStartIndex + 1;
            for (var at = start + 1; at < start + reader.ValueSpan.Length - 1; at++)
            {
                if (json[at] != '_' || !char.IsAsciiLetterLower((char)json[at + 1])) continue;
                json[copied..at].CopyTo(converted.AsSpan(length));
                length += at - copied;
                converted[length++] = (byte)char.ToUpperInvariant((char)json[at + 1]);
                copied = at + 2;
            }
        }

        json[copied..].CopyTo(converted.AsSpan(length));
        return converted.AsSpan(0, length + json.Length - copied);
    }
}
