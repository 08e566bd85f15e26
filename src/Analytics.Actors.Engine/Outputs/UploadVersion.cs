using System.Globalization;
using System.Text.Json;
using Analytics.Actors.Core.Records;

namespace Analytics.Actors.Engine.Outputs;

/// <summary>The versions of an upload. Headers carry them, because a batch handler can replace the whole value of the upload.</summary>
/// <param name="Module">The upload's field <c>version</c>, or null if it is unknown.</param>
/// <param name="Pipeline">The upload's field <c>pipeline_version</c>, which also identifies the code of the dependencies.</param>
internal readonly record struct UploadVersion(string? Module, long? Pipeline)
{
    public KeyValuePair<string, string> ModuleHeader => new(Header.Version, Module ?? "");

    public KeyValuePair<string, string> PipelineHeader => new(Header.PipelineVersion, Pipeline?.ToString(CultureInfo.InvariantCulture) ?? "");

    public static UploadVersion Of(in Provenance provenance) => new(provenance.Version, provenance.PipelineVersion);

    public static UploadVersion Of(ILookup<string, string> headers) => new(
        headers[Header.Version].FirstOrDefault(),
        long.TryParse(headers[Header.PipelineVersion].FirstOrDefault(), CultureInfo.InvariantCulture, out var number) ? number : null);

    /// <summary>Reads the fields of a standard upload. Those of earlier releases may lack them.</summary>
    public static UploadVersion Read(ReadOnlyMemory<byte> upload)
    {
        using var document = JsonDocument.Parse(upload, UploadJson.Options);
        var root = document.RootElement;
        return new(
            root.TryGetProperty("version", out var module) ? module.GetString() : null,
            root.TryGetProperty("pipeline_version", out var pipeline) && pipeline.ValueKind == JsonValueKind.Number ? pipeline.GetInt64() : null);
    }
}
