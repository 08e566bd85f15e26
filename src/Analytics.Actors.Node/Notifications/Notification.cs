using System.Security.Cryptography;
using System.Text;
using Analytics.Actors.Node.Configuration;

namespace Analytics.Actors.Node.Notifications;

/// <summary>The difference between the fleet's state and the outages that a target has been notified of.</summary>
internal sealed record Notification
{
    /// <summary>The same for a repeated message, so that a receiver can deduplicate.</summary>
    public string Id { get; private init; } = "";

    public required long AtMs { get; init; }

    /// <summary>The connectors to report as down, the longest outage first.</summary>
    public IReadOnlyList<ConnectorState> Down { get; init; } = [];

    public IReadOnlyList<ConnectorState> Recovered { get; init; } = [];
    public IReadOnlyList<(string Topic, long SinceMs)> Silent { get; init; } = [];
    public IReadOnlyList<string> Resumed { get; init; } = [];

    /// <summary>What the target may know from the first attempt until it confirms this message.</summary>
    public NotifiedOutages Attempted { get; private init; } = NotifiedOutages.None;

    /// <summary>What the target knows after it has received this message.</summary>
    public NotifiedOutages Reported { get; private init; } = NotifiedOutages.None;

    /// <summary>The address of the dashboard's list of outages, or null.</summary>
    public Uri? Link { get; private init; }

    public bool IsTest { get; private init; }

    /// <summary>Returns the connectors and topics whose state differs from the reported state.</summary>
    public static HashSet<string> SubjectsOf(NotificationOptions target, NotifiedOutages reported, FleetObservation.Current fleet)
    {
        var changes = ChangesOf(target, reported, fleet, Covered(target, reported, fleet), only: null);
        var connectors = changes.Down.Concat(changes.Recovered).Select(connector => $"{connector.Id}");
        return [.. connectors, .. changes.Silent.Select(source => source.Topic), .. changes.Resumed];
    }

    /// <param name="storeId">Distinguishes the message ids of different clusters.</param>
    /// <param name="only">The subjects (see <see cref="SubjectsOf"/>) that the message may include, or null for all.</param>
    public static Notification Compare(
        NotificationOptions target, NotifiedOutages reported, FleetObservation.Current fleet, string storeId, IReadOnlySet<string>? only = null)
    {
        var covered = Covered(target, reported, fleet);
        var notification = ChangesOf(target, reported, fleet, covered, only) with { Link = LinkTo(target.Dashboard ?? fleet.NodeAddress) };
        // A connector that has been deleted, or is no longer covered, is forgotten without a message, because it has not recovered.
        var existing = covered.ConvertAll(connector => connector.Id);
        var remembered = reported with
        {
            Connectors = reported.Connectors.Intersect(existing).ToHashSet(),
            UnconfirmedConnectors = reported.UnconfirmedConnectors.Intersect(existing).ToHashSet(),
        };
        return notification.After(remembered, $"{storeId} {target.Name}");
    }

    /// <summary>Returns the message of <c>notify test</c>.</summary>
    public static Notification Sample(NotificationOptions target, long nowMs)
    {
        ConnectorState connector = new(new ConnectorId("SAMPLE", "SAMPLE", "1"), "faulted", nowMs - target.AfterMs, ["GroundFailure"]);
        return Compare(target with { Stations = ["*"], Sites = ["*"], Chargers = ["*"] }, NotifiedOutages.None,
            new FleetObservation.Current(nowMs, [connector], new Dictionary<string, long>(), null), $"{Guid.NewGuid()}") with { IsTest = true };
    }

    private static List<ConnectorState> Covered(NotificationOptions target, NotifiedOutages reported, FleetObservation.Current fleet) =>
        [.. WithReplacedPlaceholders(fleet.Connectors, reported).Where(connector => target.Covers(connector.Id.Station, connector.Site, connector.Id.Charger))];

    private static Notification ChangesOf(
        NotificationOptions target, NotifiedOutages reported, FleetObservation.Current fleet, List<ConnectorState> covered, IReadOnlySet<string>? only)
    {
        var dueMs = fleet.AtMs - target.AfterMs;
        var visible = covered.FindAll(connector => !connector.IsHidden && Includes($"{connector.Id}"));
        var knownDown = reported.Connectors.Except(reported.UnconfirmedConnectors).ToHashSet();
        var knownSilent = reported.Sources.Except(reported.UnconfirmedSources).ToHashSet();
        var possiblyDown = reported.PossiblyDown.ToHashSet();
        var down = visible.Where(connector => connector.DownSinceMs <= dueMs && !knownDown.Contains(connector.Id));
        var silent = fleet.SilentSources.Where(source => source.Value <= dueMs && !knownSilent.Contains(source.Key));
        return new Notification
        {
            AtMs = fleet.AtMs,
            Down = [.. down.OrderBy(connector => connector.DownSinceMs)],
            Recovered = visible.FindAll(connector => connector.DownSinceMs is null && possiblyDown.Contains(connector.Id)),
            Silent = [.. silent.Where(source => Includes(source.Key)).Select(source => (source.Key, source.Value))],
            Resumed = [.. reported.Sources.Union(reported.UnconfirmedSources).Except(fleet.SilentSources.Keys).Where(Includes)],
        };

        bool Includes(string subject) => only?.Contains(subject) ?? true;
    }

    // A charger that has named its connectors is online, so the outage of its placeholder has ended.
    private static IEnumerable<ConnectorState> WithReplacedPlaceholders(IReadOnlyList<ConnectorState> connectors, NotifiedOutages reported)
    {
        var chargers = connectors.ToLookup(connector => (connector.Id.Station, connector.Id.Charger));
        var replaced = reported.PossiblyDown.Where(id => id.IsPlaceholder && chargers.Contains((id.Station, id.Charger)))
            .Except(connectors.Select(connector => connector.Id));
        return connectors.Concat(replaced.Select(id => new ConnectorState(id, ConnectorState.Unknown, null, [])
        {
            Site = chargers[(id.Station, id.Charger)].First().Site,
        }));
    }

    // Adds the id and the states to store. Only an exact repeat of the last attempt keeps its id.
    private Notification After(NotifiedOutages reported, string sender)
    {
        var number = reported.Messages + (IdOf(sender, reported.Messages) == reported.UnconfirmedId ? 0 : 1);
        var connectors = Down.Concat(Recovered).Select(connector => connector.Id).ToList();
        var sources = Silent.Select(source => source.Topic).Concat(Resumed).ToList();
        var attempted = reported with
        {
            Messages = number, UnconfirmedId = IdOf(sender, number),
            UnconfirmedConnectors = reported.UnconfirmedConnectors.Union(connectors).ToHashSet(),
            UnconfirmedSources = reported.UnconfirmedSources.Union(sources).ToHashSet(),
        };
        var down = reported.Connectors.Except(connectors).Union(Down.Select(connector => connector.Id));
        var silent = reported.Sources.Except(sources).Union(Silent.Select(source => source.Topic));
        var confirmed = new NotifiedOutages(number, down.ToHashSet(), silent.ToHashSet())
        {
            UnconfirmedConnectors = reported.UnconfirmedConnectors.Except(connectors).ToHashSet(),
            UnconfirmedSources = reported.UnconfirmedSources.Except(sources).ToHashSet(),
        };
        return this with { Id = attempted.UnconfirmedId, Attempted = attempted, Reported = confirmed };
    }

    private string IdOf(string sender, long number)
    {
        string[] changes =
        [
            .. Down.Concat(Recovered).Select(connector => $"{connector.Id} {connector.DownSinceMs}"),
            .. Silent.Select(source => $"{source}"), .. Resumed,
        ];
        var hash = SHA256.HashData(Encoding.UTF8.GetBytes($"{sender} {number} {string.Join('\n', changes.Order(StringComparer.Ordinal))}"));
        return $"msg_{Convert.ToHexStringLower(hash, 0, 16)}";
    }

    private static Uri? LinkTo(Uri? dashboard) =>
        dashboard is null ? null : new Uri($"{dashboard.GetLeftPart(UriPartial.Path).TrimEnd('/')}/#/stations?state=down");
}
