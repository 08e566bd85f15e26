using System.IO.Enumeration;
using Analytics.Actors.Core.Configuration;
using MimeKit;

namespace Analytics.Actors.Node.Configuration;

/// <summary>The payload that a notification target expects.</summary>
internal enum NotificationFormat
{
    Slack,
    Teams,
    Json,
    Mail,
}

/// <summary>One entry of the section <c>notifications</c>: a target that receives messages about outages.</summary>
/// <param name="Name">In lower case, because environment variables are usually in upper case.</param>
internal sealed record NotificationOptions(string Name, SecretText Url, NotificationFormat Format)
{
    public const string Section = "notifications";
    public const string SigningKeyPrefix = "whsec_";

    private const int NameLengthMax = 64, UrlLengthMax = 4096, SigningKeyBytesMin = 24, SigningKeyBytesMax = 64;
    private const string UrlForm = "a URL that begins with https://, http://, smtps:// or smtp://";

    private static readonly string[] Keys =
        ["url", "urlFile", "format", "secret", "secretFile", "from", "to", "after", "interval", "stations", "sites", "chargers", "dashboard"];

    /// <summary>The key that signs the format <c>json</c>, or null.</summary>
    public SecretText? SigningKey { get; init; }

    public string From { get; init; } = "";
    public IReadOnlyList<string> To { get; init; } = [];

    /// <summary>How long an outage must last before it is reported.</summary>
    public long AfterMs { get; init; } = 600_000;

    /// <summary>The time between two comparisons.</summary>
    public long IntervalMs { get; init; } = 60_000;

    /// <summary>Station ids with the wildcards * and ?. A pattern that begins with ! excludes its matches.</summary>
    public IReadOnlyList<string> Stations { get; init; } = ["*"];

    /// <summary>Patterns like those of <see cref="Stations"/>. A charger without a site has the site "".</summary>
    public IReadOnlyList<string> Sites { get; init; } = ["*"];

    /// <summary>Patterns like those of <see cref="Stations"/>.</summary>
    public IReadOnlyList<string> Chargers { get; init; } = ["*"];

    /// <summary>The dashboard's address for the readers of a message, or null for the address of the sending node.</summary>
    public Uri? Dashboard { get; init; }

    public bool Covers(string station, string? site, string charger) =>
        Selects(Stations, station) && Selects(Sites, site ?? "") && Selects(Chargers, charger);

    /// <summary>True if a user may have written a target's URL under this key by mistake. Errors then omit the value.</summary>
    internal static bool MayBeUrl(string path) =>
        path.ToLowerInvariant().Split('.') is [Section, .. var rest] && rest is not [_, "format" or "after" or "interval" or "from"];

    internal static IReadOnlyList<NotificationOptions> Read(ConfigurationObject section)
    {
        List<NotificationOptions> targets = [];
        foreach (var (key, value) in section.Entries().DistinctBy(entry => NameOf(entry.Key), StringComparer.OrdinalIgnoreCase))
        {
            var name = NameOf(key);
            if (name.Length is 0 or > NameLengthMax || !name.All(c => char.IsAsciiLetterOrDigit(c) || c is '-' or '_'))
                value.Reject($"unknown key. A target has a name of 1 to {NameLengthMax} letters, digits, hyphens and underscores, and the "
                    + $"keys {ConfigurationValue.Alternatives(Keys)}");
            else if (ReadTarget(name.ToLowerInvariant(), section.Section(name)) is { } target) targets.Add(target);
        }

        return targets;
    }

    internal IEnumerable<(string Path, string Value)> Describe()
    {
        (string Key, string Value)[] lines =
        [
            ("url", Url.ToString()), ("format", Format.ToString().ToLowerInvariant()), ("from", From), ("to", string.Join(',', To)),
            ("secret", SigningKey?.ToString() ?? ""), ("after", AfterMs == 0 ? "0s" : DurationText.Of(AfterMs)),
            ("interval", DurationText.Of(IntervalMs)), ("stations", string.Join(',', Stations)), ("sites", string.Join(',', Sites)),
            ("chargers", string.Join(',', Chargers)), ("dashboard", Dashboard?.ToString() ?? ""),
        ];
        return lines.Where(line => line.Value.Length > 0).Select(line => ($"{Section}.{Name}.{line.Key}", line.Value));
    }

    // An override names a single key of a target, such as notifications.ops.url.
    private static string NameOf(string key) =>
        key.Split('.') is [var name, var last] && Keys.Contains(last, StringComparer.OrdinalIgnoreCase) ? name : key;

    private static NotificationOptions? ReadTarget(string name, ConfigurationObject section)
    {
        var url = ReadUrl(section);
        var isMail = url is not null && new Uri(url).Scheme is "smtp" or "smtps";
        var isWebhook = url is not null && !isMail;
        var format = isMail ? NotificationFormat.Mail : section.Find("format")?.Choice(
            ("slack", NotificationFormat.Slack), ("teams", NotificationFormat.Teams), ("json", NotificationFormat.Json));
        section.Forbid("format", isMail, "applies only to a webhook. Remove the key");
        if (isWebhook && !section.Has("format")) section.ReportMissing("format", "must be \"slack\", \"teams\" or \"json\"");
        var signingKey = Secrets.Read(section, "secret",
            $"\"{SigningKeyPrefix}\" followed by {SigningKeyBytesMin} to {SigningKeyBytesMax} random bytes in base64", SigningKeyFlaw);
        foreach (var key in (string[])["secret", "secretFile"])
            section.Forbid(key, format is not (null or NotificationFormat.Json), "applies only to the format \"json\". Remove the key");
        foreach (var key in (string[])["from", "to"])
        {
            section.Forbid(key, isWebhook, "applies only to e-mail. Remove the key");
            if (isMail && !section.Has(key)) section.ReportMissing(key, "is required for e-mail");
        }

        var target = new NotificationOptions(name, new SecretText(url ?? ""), format.GetValueOrDefault());
        target = target with
        {
            SigningKey = signingKey is null ? null : new SecretText(signingKey),
            From = section.Find("from") is { } from ? ReadAddress(from) : "",
            To = [.. ReadList(section.Find("to"), "recipient")?.Select(entry => ReadAddress(entry.Value)) ?? []],
            AfterMs = section.Find("after")?.Duration(zeroAllowed: true) ?? target.AfterMs,
            IntervalMs = ReadInterval(section.Find("interval")) ?? target.IntervalMs,
            Stations = ReadList(section.Find("stations"), "station pattern")?.Select(entry => entry.Text).ToList() ?? target.Stations,
            Sites = ReadList(section.Find("sites"), "site pattern")?.Select(entry => entry.Text).ToList() ?? target.Sites,
            Chargers = ReadList(section.Find("chargers"), "charger pattern")?.Select(entry => entry.Text).ToList() ?? target.Chargers,
            Dashboard = ReadDashboard(section.Find("dashboard")),
        };
        section.Close();
        return url is null || format is null ? null : target;
    }

    // A list of exclusions alone selects everything else.
    private static bool Selects(IReadOnlyList<string> patterns, string name)
    {
        var isExclusion = patterns.ToLookup(pattern => pattern.StartsWith('!'));
        var isIncluded = !isExclusion.Contains(false) || isExclusion[false].Any(Matches);
        return isIncluded && !isExclusion[true].Any(pattern => Matches(pattern[1..]));

        bool Matches(string pattern) => pattern == "*" || FileSystemName.MatchesSimpleExpression(pattern, name);
    }

    private static string? ReadUrl(ConfigurationObject section)
    {
        if (section.Find("url") is null && !section.Has("urlFile")) section.ReportMissing("url", $"must be {UrlForm}");
        return Secrets.Read(section, "url", UrlForm, UrlFlaw);
    }

    private static string? UrlFlaw(string text)
    {
        if (text.Length > UrlLengthMax || !Uri.TryCreate(text, UriKind.Absolute, out var url) || url.Host.Length == 0)
            return "write special characters in a user name or password with percent-encoding, such as %40 for @";
        if (url.Scheme is "http" or "https") return null;
        if (url.Scheme is not ("smtp" or "smtps")) return "";
        return url.PathAndQuery == "/" && url.Fragment.Length == 0 ? null : "the URL of a mail server has no path";
    }

    private static string? SigningKeyFlaw(string text) =>
        text.StartsWith(SigningKeyPrefix, StringComparison.Ordinal)
        && Convert.TryFromBase64String(text[SigningKeyPrefix.Length..], new byte[SigningKeyBytesMax], out var length)
        && length >= SigningKeyBytesMin ? null : "";

    private static IReadOnlyList<(string Text, ConfigurationValue Value)>? ReadList(ConfigurationValue? value, string what)
    {
        var entries = value?.Texts(what);
        if (entries is [] && value!.IsList) value.Reject($"must contain at least one {what}");
        return entries;
    }

    private static string ReadAddress(ConfigurationValue value)
    {
        if (value.Text("an e-mail address") is not { } text) return "";
        if (!MailboxAddress.TryParse(text, out var mailbox) || mailbox.Domain.Length == 0)
            value.Reject("must be one e-mail address, such as ops@example.com");
        return text;
    }

    // Slack accepts one message per second.
    private static long? ReadInterval(ConfigurationValue? value)
    {
        var ms = value?.Duration();
        if (ms is < 1_000 or > 3_600_000) value!.Reject("must be from \"1s\" to \"1h\"");
        return ms;
    }

    private static Uri? ReadDashboard(ConfigurationValue? value)
    {
        if (value?.Text("the URL of the dashboard") is not { } text) return null;
        if (Uri.TryCreate(text, UriKind.Absolute, out var url) && url is { Scheme: "http" or "https", UserInfo: "" }) return url;
        value.Reject("must be the URL of the dashboard without credentials, such as https://analytics.example.com");
        return null;
    }
}
