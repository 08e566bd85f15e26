using System.Text.Encodings.Web;
using System.Text.Json;

namespace Analytics.Actors.Core;

/// <summary>Serializer options that escape neither non-ASCII letters nor HTML characters. Do not embed the output in HTML.</summary>
internal static class ReadableJson
{
    public static readonly JsonSerializerOptions Compact = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    public static readonly JsonSerializerOptions Indented = new(Compact) { WriteIndented = true };

    public static readonly JsonWriterOptions Writer = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };
}
