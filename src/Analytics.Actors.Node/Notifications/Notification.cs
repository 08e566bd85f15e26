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
    public IReadOnlyList<(string Topic, long SinceMs, bool IsKeyed)> Silent { get; init; } = [];
    public IReadOnlyList<string> Resumed { get; init; } = [];

    /// <summary>What the target knows after it has received this message.</summary>
    public NotifiedOutages Reported { get; private init; } = NotifiedOutages.None;

    /// <summary>The address of the dashboard's list of outages, or null.</summary>
    public Uri? Link { get; private init; }

    public bool IsTest { get; private init; }

    /// <summary>The connectors and topics whose state differs from the reported state.</summary>
    public IEnumerable<string> Subjects =>
        [.. Down.Concat(Recovered).Select(connector => $"{connector.Id}"), .. Silent.Select(source => source.Topic), .. Resumed];

    /// <param name="storeId">Distinguishes the message ids of different clusters.</param>
    /// <param name="only">The <see cref="Subjects"/> that the message may include, or null for all.</param>
    public static Notification Compare(
        NotificationOptions target, NotifiedOutages reported, FleetObservation.Current fleet, string storeId, IReadOnlySet<string>? only = null)
    {
        var dueMs = fleet.AtMs - target.AfterMs;
        // A connector that has been deleted, or is no longer covered, is forgotten without a message, because it has not recovered.
        var known = fleet.Connectors.Where(connector => target.Covers(connector.Id.Station))
            .ToLookup(connector => reported.Connectors.Contains(connector.Id));
        var silent = fleet.SilentSources.Where(source => source.Value <= dueMs && !reported.Sources.Contains(source.Key));
        var notification = new Notification
        {
            AtMs = fleet.AtMs,
            Down = [.. Included(known[false].Where(connector => connector.DownSinceMs <= dueMs)).OrderBy(connector => connector.DownSinceMs)],
            Recovered = [.. Included(known[true].Where(connector => connector.DownSinceMs is null))],
            Silent = [.. silent.Where(source => Includes(source.Key))
                .Select(source => (source.Key, source.Value, fleet.KeyedSources.Contains(source.Key)))],
            Resumed = [.. reported.Sources.Where(topic => !fleet.SilentSources.ContainsKey(topic) && Includes(topic))],
            Link = LinkTo(target.Dashboard ?? fleet.NodeAddress),
        };
        var subjects = string.Join('\n', notification.Subjects.Order(StringComparer.Ordinal));
        var hash = SHA256.HashData(Encoding.UTF8.GetBytes($"{storeId} {target.Name} {reported.Messages} {subjects}"));
        return notification with
        {
            Id = $"msg_{Convert.ToHexStringLower(hash, 0, 16)}",
            Reported = new NotifiedOutages(
                reported.Messages + 1,
                known[true].Except(notification.Recovered).Concat(notification.Down).Select(connector => connector.Id).ToHashSet(),
                reported.Sources.Except(notification.Resumed).Concat(notification.Silent.Select(source => source.Topic)).ToHashSet()),
        };

        bool Includes(string subject) => only?.Contains(subject) ?? true;

        IEnumerable<ConnectorState> Included(IEnumerable<ConnectorState> connectors) =>
            connectors.Where(connector => !connector.IsUnknown && Includes($"{connector.Id}"));
    }

    /// <summary>Returns the message of <c>notify test</c>.</summary>
    public static Notification Sample(NotificationOptions target, long nowMs)
    {
        ConnectorState connector = new(new ConnectorId("SAMPLE", "SAMPLE", "1"), "faulted", nowMs - target.AfterMs, ["GroundFailure"]);
        return Compare(target with { Stations = ["*"] }, NotifiedOutages.None,
            new FleetObservation.Current(nowMs, [connector], new Dictionary<string, long>(), null), $"{Guid.NewGuid()}") with { IsTest = true };
    }

    private static Uri? LinkTo(Uri? dashboard) =>
        dashboard is null ? null : new Uri($"{dashboard.GetLeftPart(UriPartial.Path).TrimEnd('/')}/#/stations?state=down");
}
