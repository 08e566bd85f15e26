using System.Text.Json.Nodes;

namespace Analytics.Actors.Node.Notifications;

/// <summary>The outages that a target knows from the messages that it has confirmed.</summary>
/// <param name="Messages">The number of messages so far. It distinguishes the ids of two messages with the same content.</param>
internal sealed record NotifiedOutages(long Messages, IReadOnlySet<ConnectorId> Connectors, IReadOnlySet<string> Sources)
{
    public static readonly NotifiedOutages None = new(0, new HashSet<ConnectorId>(), new HashSet<string>());

    /// <summary>The subjects of messages that the target may or may not have received. Their next state is sent in any case.</summary>
    public IReadOnlySet<ConnectorId> UnconfirmedConnectors { get; init; } = new HashSet<ConnectorId>();

    /// <inheritdoc cref="UnconfirmedConnectors"/>
    public IReadOnlySet<string> UnconfirmedSources { get; init; } = new HashSet<string>();

    /// <summary>The id of the last message if it is unconfirmed, or else null.</summary>
    public string? UnconfirmedId { get; init; }

    /// <summary>The connectors that the target may take to be down.</summary>
    public IEnumerable<ConnectorId> PossiblyDown => Connectors.Union(UnconfirmedConnectors);

    public static NotifiedOutages Parse(string? stored)
    {
        if (stored is null || JsonNode.Parse(stored) is not { } json) return None;
        NotifiedOutages reported = new((long)json["messages"]!, ConnectorsIn(json), SourcesIn(json));
        return json["unconfirmed"] is not { } unconfirmed ? reported : reported with
        {
            UnconfirmedConnectors = ConnectorsIn(unconfirmed), UnconfirmedSources = SourcesIn(unconfirmed),
            UnconfirmedId = (string?)unconfirmed["id"],
        };
    }

    /// <summary>Returns the stored form. Fields may be added, but never changed.</summary>
    public string ToJson()
    {
        var json = ToJson("messages", Messages, Connectors, Sources);
        if (UnconfirmedConnectors.Count + UnconfirmedSources.Count > 0)
            json["unconfirmed"] = ToJson("id", UnconfirmedId, UnconfirmedConnectors, UnconfirmedSources);
        return json.ToJsonString();
    }

    private static JsonObject ToJson(string key, JsonNode? value, IEnumerable<ConnectorId> connectors, IEnumerable<string> sources) => new()
    {
        [key] = value,
        ["connectors"] = new JsonArray([.. connectors.Select(id => new JsonArray(id.Station, id.Charger, id.Name))]),
        ["sources"] = new JsonArray([.. sources.Select(topic => (JsonNode)topic)]),
    };

    private static HashSet<ConnectorId> ConnectorsIn(JsonNode json) =>
        [.. json["connectors"]!.AsArray().Select(id => new ConnectorId((string)id![0]!, (string)id[1]!, (string)id[2]!))];

    private static HashSet<string> SourcesIn(JsonNode json) => [.. json["sources"]!.AsArray().Select(topic => (string)topic!)];
}
