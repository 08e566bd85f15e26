using System.Text.Json.Nodes;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Texts;

namespace Analytics.Actors.Node.Notifications;

/// <summary>Writes a notification in the format of each webhook. Ids and error codes can neither mention anyone nor add markup.</summary>
internal static class WebhookPayloads
{
    /// <summary>The limit of each list in the format <c>json</c>. The counts are always complete.</summary>
    public const int JsonConnectorsMax = 1_000;

    public static JsonObject Of(NotificationFormat format, Notification notification) => format switch
    {
        NotificationFormat.Slack => Slack(notification),
        NotificationFormat.Teams => Teams(notification),
        _ => Json(notification),
    };

    // Mattermost and Rocket.Chat accept Slack's field "text", but not its blocks. All three show a code block without formatting.
    private static JsonObject Slack(Notification notification)
    {
        var lines = NotificationText.Lines(notification).Select(line => NotificationText.Clip(
                line.Replace("&", "&amp;", StringComparison.Ordinal).Replace("<", "&lt;", StringComparison.Ordinal)
                    .Replace(">", "&gt;", StringComparison.Ordinal), NotificationText.LineLengthMax)
            // Mattermost and Rocket.Chat have no escape for a mention, and no service has one for the end of a code block.
            .Replace('@', '＠').Replace('`', '\''));
        var link = notification.Link is null ? "" : $"\n<{notification.Link.AbsoluteUri}|Open the dashboard>";
        return new JsonObject
        {
            ["text"] = $"{NotificationText.Title(notification)}\n```\n{string.Join('\n', lines)}\n```{link}",
            ["unfurl_links"] = false,
            ["unfurl_media"] = false,
        };
    }

    // Teams renders Markdown in a TextBlock, but not in a TextRun.
    private static JsonObject Teams(Notification notification)
    {
        var title = new JsonObject
        {
            ["type"] = "TextBlock", ["text"] = NotificationText.Title(notification), ["weight"] = "Bolder", ["wrap"] = true,
        };
        var lines = NotificationText.Lines(notification).Select(line => new JsonObject
        {
            ["type"] = "RichTextBlock", ["spacing"] = "Small",
            ["inlines"] = new JsonArray(new JsonObject { ["type"] = "TextRun", ["text"] = line }),
        });
        var card = new JsonObject { ["type"] = "AdaptiveCard", ["version"] = "1.2", ["body"] = new JsonArray([title, .. lines]) };
        if (notification.Link is { } link)
            card["actions"] = new JsonArray(
                new JsonObject { ["type"] = "Action.OpenUrl", ["title"] = "Open the dashboard", ["url"] = link.AbsoluteUri });
        return new JsonObject
        {
            ["type"] = "message",
            ["attachments"] = new JsonArray(
                new JsonObject { ["contentType"] = "application/vnd.microsoft.card.adaptive", ["content"] = card }),
        };
    }

    private static JsonObject Json(Notification notification) => new()
    {
        ["type"] = notification.IsTest ? "fleet.test" : "fleet.changed",
        ["timestamp"] = UtcText.Of(notification.AtMs),
        ["data"] = new JsonObject
        {
            ["title"] = NotificationText.Title(notification),
            ["down_count"] = notification.Down.Count,
            ["recovered_count"] = notification.Recovered.Count,
            ["open_count"] = notification.Reported.Connectors.Count,
            ["down"] = Connectors(notification.Down),
            ["recovered"] = Connectors(notification.Recovered),
            ["silent_sources"] = new JsonArray(
                [.. notification.Silent.Select(source => new JsonObject { ["topic"] = source.Topic, ["since"] = UtcText.Of(source.SinceMs) })]),
            ["resumed_sources"] = new JsonArray([.. notification.Resumed.Select(topic => new JsonObject { ["topic"] = topic })]),
            ["dashboard"] = notification.Link?.AbsoluteUri,
        },
    };

    private static JsonArray Connectors(IEnumerable<ConnectorState> connectors) =>
    [
        .. connectors.Take(JsonConnectorsMax).Select(connector => new JsonObject
        {
            ["station"] = connector.Id.Station,
            ["charger"] = connector.Id.Charger,
            ["gun"] = connector.Id.Name,
            ["state"] = connector.State,
            ["down_since"] = connector.DownSinceMs is { } sinceMs ? UtcText.Of(sinceMs) : null,
            ["error_codes"] = new JsonArray([.. connector.ErrorCodes.Select(code => (JsonNode)code)]),
        }),
    ];
}
