using System.Text.Json;
using System.Text.Json.Serialization;

namespace Analytics.Actors.Node.Http.Contract;

/// <summary>
/// A JSON object of the HTTP API, which nodes and commands share. Its documentation comments appear in openapi.json.
/// A new field must be optional, because nodes of the previous release do not send it.
/// </summary>
internal abstract record ApiRecord
{
    /// <summary>The fields that only a later release knows. They are passed on.</summary>
    [JsonExtensionData]
    public Dictionary<string, JsonElement>? UnknownFields { get; set; }
}

/// <summary>The body of a request.</summary>
internal abstract record ApiRequest : ApiRecord;

/// <summary>A record that is read from the store if its node does not respond.</summary>
internal abstract record StoredRecord : ApiRecord
{
    /// <summary>True if the data comes from the store because its node does not respond. Data that only that node holds is missing.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool Stale { get; init; }

    /// <summary>The age of the stale data, if it is known.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public double? AgeSeconds { get; init; }
}

/// <param name="Error">What failed and how to fix it.</param>
internal sealed record ErrorView(string Error) : ApiRecord;
