using System.Numerics;
using System.Text.Json;
using DevLab.JmesPath.Expressions;
using Newtonsoft.Json.Linq;

namespace Analytics.Actors.Core.Transforms;

/// <summary>Estimates the memory of Newtonsoft.Json's tokens in a 64-bit process.</summary>
/// <remarks>The numbers decide which records are refused, so they must be the same on all nodes.</remarks>
internal static class TokenSizes
{
    public const int ScalarBytes = 96, ListBytes = 200, ObjectBytes = 450, FieldBytes = 144;

    /// <summary>The temporary memory per character of a function that decodes or escapes a string.</summary>
    public const int CharacterScratchBytes = 24;

    /// <summary>The memory per element of a projection, and the temporary memory per element while a projection is built.</summary>
    public const int ProjectedBytes = 16, ProjectionScratchBytes = 64;

    private const int StringBytes = 24, NumberDigitsMax = 24;

    public static long OfText(long length) => StringBytes + sizeof(char) * length;

    /// <summary>Returns the size of the tokens of a JSON text, up to its first syntax error.</summary>
    public static long Of(ReadOnlySpan<byte> json)
    {
        var reader = new Utf8JsonReader(json);
        var bytes = 0L;
        try
        {
            while (reader.Read())
            {
                bytes += reader.TokenType switch
                {
                    JsonTokenType.StartObject => ObjectBytes,
                    JsonTokenType.StartArray => ListBytes,
                    JsonTokenType.EndObject or JsonTokenType.EndArray => 0,
                    JsonTokenType.PropertyName => FieldBytes + OfText(reader.ValueSpan.Length),
                    JsonTokenType.String => ScalarBytes + OfText(reader.ValueSpan.Length),
                    _ => ScalarBytes + (reader.ValueSpan.Length > 18 ? OfText(reader.ValueSpan.Length) : 0),
                };
            }
        }
        catch (JsonException)
        {
            // The parser stops at the same place.
        }

        return bytes;
    }

    /// <summary>Returns the size of a copy of a token. Strings count too, because most functions make new ones.</summary>
    public static long Of(JToken token)
    {
        var bytes = token switch
        {
            JValue { Value: string text } => ScalarBytes + OfText(text.Length),
            JObject => ObjectBytes,
            JArray => ListBytes,
            JProperty => FieldBytes,
            _ => ScalarBytes,
        };
        for (var child = (token as JContainer)?.First; child is not null; child = child.Next) bytes += Of(child);
        return bytes;
    }

    /// <summary>Returns what it takes to put a value into a container. A container adopts a token without a parent, and copies any other token.</summary>
    public static long ToStore(JmesPathArgument value)
    {
        if (!value.IsProjection) return value.Token is JContainer { Parent: null } ? 0 : Of(value.Token);
        var bytes = (long)ListBytes;
        foreach (var element in value.Projection) bytes += ToStore(element);
        return bytes;
    }

    /// <summary>Returns the number of elements that a projection of the value can have, with nested lists flattened if that is asked for.</summary>
    public static long CountElements(JmesPathArgument value, bool flattens) =>
        value.IsProjection ? value.Projection.Sum(element => 1 + CountElements(element, flattens))
        : flattens && value.Token is JArray list ? list.Sum(element => element is JArray nested ? (long)nested.Count : 1)
        : (value.Token as JContainer)?.Count ?? 0;

    /// <summary>Returns the highest number of characters that a token can have as JSON text. An escaped character takes six.</summary>
    public static long JsonLengthOf(JToken token)
    {
        var length = token switch
        {
            JValue { Value: string text } => 3 + 6L * text.Length,
            JValue { Value: BigInteger number } => 2 + number.GetBitLength() / 3,
            JProperty field => 3 + 6L * field.Name.Length,
            JContainer => 3,
            _ => NumberDigitsMax + 1,
        };
        for (var child = (token as JContainer)?.First; child is not null; child = child.Next) length += JsonLengthOf(child);
        return length;
    }
}
