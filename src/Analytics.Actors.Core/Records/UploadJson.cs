using System.Text.Json;

namespace Analytics.Actors.Core.Records;

/// <summary>The options for parsing an upload, or a dead letter that contains one.</summary>
internal static class UploadJson
{
    /// <summary>A result may be nested 64 levels deep, and the upload adds further levels.</summary>
    public static JsonDocumentOptions Options => new() { MaxDepth = 128 };
}
