using System.Globalization;
using System.Text;

namespace Analytics.Actors.Node.Notifications;

/// <summary>Words a notification for people. Only the lines contain text from chargers, and their size is limited.</summary>
internal static class NotificationText
{
    public const int ConnectorsListed = 20;

    /// <summary>With this length, a message stays below the 5,000 characters of Rocket.Chat and the 28 KB of Teams.</summary>
    public const int LineLengthMax = 160;

    private const int NameLengthMax = 50, SourcesListed = 3;

    public static string Title(Notification notification)
    {
        (int Count, string One, string Many)[] parts =
        [
            (notification.Silent.Count, "source is silent", "sources are silent"),
            (notification.Down.Count, "connector is down", "connectors are down"),
            (notification.Resumed.Count, "source has resumed", "sources have resumed"),
            (notification.Recovered.Count, "connector has recovered", "connectors have recovered"),
        ];
        var changes = parts.Where(part => part.Count > 0).Select(part => Counted(part.Count, part.One, part.Many));
        return $"{(notification.IsTest ? "Test: " : "")}{string.Join(", ", changes)}";
    }

    public static IReadOnlyList<string> Lines(Notification notification)
    {
        var sources = notification.Silent
            .Select(source => $"Topic {Name(source.Topic)}: all chargers have been "
                + $"silent for {Duration(notification.AtMs - source.SinceMs)}. Check the backend.")
            .Concat(notification.Resumed.Select(topic => $"Topic {Name(topic)}: chargers are sending again."));
        var down = notification.Down.Select(connector =>
            $"{Name(connector.Id)}: {StateOf(connector)}{Codes(connector)}, down for "
            + Duration(notification.AtMs - connector.DownSinceMs.GetValueOrDefault()));
        var recovered = notification.Recovered.Select(connector => $"{Name(connector.Id)}: {StateOf(connector)} again");
        List<string> lines = [.. Limit([.. sources], SourcesListed), .. Limit([.. down, .. recovered], ConnectorsListed)];
        var earlier = notification.Reported.Connectors.Count - notification.Down.Count;
        if (earlier > 0) lines.Add(
            $"{Counted(earlier, "connector", "connectors")} from earlier messages {(earlier == 1 ? "has" : "have")} not recovered.");
        return lines;
    }

    /// <summary>Shortens a text without splitting a surrogate pair, and replaces the characters that break or reorder a line.</summary>
    public static string Clip(string text, int lengthMax)
    {
        var line = new StringBuilder();
        foreach (var rune in text.EnumerateRunes())
        {
            if (text.Length > lengthMax && line.Length + rune.Utf16SequenceLength >= lengthMax) return line.Append('…').ToString();
            var isLayout = Rune.GetUnicodeCategory(rune) is UnicodeCategory.Control or UnicodeCategory.Format
                or UnicodeCategory.LineSeparator or UnicodeCategory.ParagraphSeparator;
            line.Append(isLayout ? " " : rune.ToString());
        }

        return line.ToString();
    }

    private static IEnumerable<string> Limit(List<string> lines, int count)
    {
        var listed = lines.Take(count).Select(line => Clip(line, LineLengthMax));
        return lines.Count > count
            ? listed.Append(string.Create(CultureInfo.InvariantCulture, $"and {lines.Count - count:N0} more")) : listed;
    }

    private static string StateOf(ConnectorState connector) => connector switch
    {
        { State: ConnectorState.Unknown, DownSinceMs: null } => "online",
        { State: ConnectorState.Unknown } => "silent with its whole partition",
        _ => connector.State,
    };

    private static string Name(ConnectorId id) => $"{Name(id.Station)} connector {Name(id.Name)}";

    private static string Name(string name) => Clip(name, NameLengthMax);

    private static string Codes(ConnectorState connector) =>
        connector.ErrorCodes.Count == 0 ? "" : $" ({Name(string.Join(", ", connector.ErrorCodes))})";

    private static string Counted(int count, string one, string many) =>
        string.Create(CultureInfo.InvariantCulture, $"{count:N0} {(count == 1 ? one : many)}");

    private static string Duration(long ms) => TimeSpan.FromMilliseconds(ms) switch
    {
        { Days: > 0 } span => $"{span.Days} d {span.Hours} h",
        { Hours: > 0 } span => $"{span.Hours} h {span.Minutes} min",
        { Minutes: > 0 } span => $"{span.Minutes} min",
        var span => $"{span.Seconds} s",
    };
}
