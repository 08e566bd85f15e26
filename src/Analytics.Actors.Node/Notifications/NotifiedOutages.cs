using System.Text.Json.Nodes;

namespace Analytics.Actors.Node.Notifications;

/// <summary>The outages that a target has been notified of, and that have not been reported as ended.</summary>
/// <param name="Messages">The number of messages so far. It distinguishes the ids of two messages with the same content.</param>
internal sealed record NotifiedOutages(long Messages, IReadOnlySet<ConnectorId> Connectors, IReadOnlySet<string> Sources)
{
    public static readonly NotifiedOutages None = new(0, new HashSet<ConnectorId>(), new HashSet<string>());

    public static NotifiedOutages Parse(string? stored) => stored is null || JsonNode.Parse(stored) is not { } json ? None : new(
        (long)json["messages"]!,
        json["connectors"]!.AsArray().Select(id => new ConnectorId((string)id![0]!, (string)id[1]!, (string)id[2]!)).ToHashSet(),
        json["sources"]!.AsArray().Select(topic => (string)topic!).ToHashSet(StringComparer.Ordinal));

    /// <summary>Returns the stored form. Fields may be added, but never changed.</summary>
    public string ToJson() => new JsonObject
    {
        ["messages"] = Messages,
        ["connectors"] = new JsonArray([.. Connectors.Select(id => new JsonArray(id.Station, id.Charger, id.Name))]),
        ["sources"] = new JsonArray([.. Sources.Select(topic => (JsonNode)topic)]),
    }.ToJsonString();
}
