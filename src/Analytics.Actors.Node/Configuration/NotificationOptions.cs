using System.ComponentModel;
using System.ComponentModel.DataAnnotations;
using System.IO.Enumeration;
using Analytics.Actors.Core.Configuration;
using Analytics.Actors.Node.Configuration.Declarations;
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
[DisplayName("Notification target"), Description("A webhook or a mail server.")]
internal sealed record NotificationOptions
{
    public const string Section = "notifications";
    public const string SigningKeyPrefix = "whsec_";

    private const int NameLengthMax = 64, UrlLengthMax = 4096, SigningKeyBytesMin = 24, SigningKeyBytesMax = 64;
    private const string UrlForm = "a URL that begins with https://, http://, smtps:// or smtp://";

    private static readonly string[] Keys = [.. Settings.KeysOf<NotificationOptions>()];

    /// <summary>In lower case, because environment variables are usually in upper case.</summary>
    public required string Name { get; init; }

    [Description("The URL of a webhook (`https://` or `http://`) or of a mail server (`smtps://` or `smtp://`).")]
    [Written(typeof(string)), OrFile("A file that contains the URL, instead of `url`.")]
    public required SecretText Url { get; init; }

    [Description("The payload of a webhook. It is required, except for e-mail.")]
    [AllowedValues(NotificationFormat.Slack, NotificationFormat.Teams, NotificationFormat.Json)]
    public required NotificationFormat Format { get; init; }

    [Description("The key that signs the format `json`: `whsec_` followed by 24 to 64 random bytes in base64.")]
    [Written(typeof(string)), OrFile("A file that contains the key, instead of `secret`.")]
    public SecretText? Secret { get; init; }

    [Description("The sender of an e-mail.")]
    public string? From { get; init; }

    [Description("The recipients of an e-mail.")]
    public IReadOnlyList<string> To { get; init; } = [];

    [Description("How long an outage must last before it is reported.")]
    [Written(typeof(string))]
    public TimeSpan After { get; init; } = TimeSpan.FromMinutes(10);

    [Description("The time between two comparisons, from `1s` to `1h`.")]
    [Written(typeof(string))]
    public TimeSpan Interval { get; init; } = TimeSpan.FromMinutes(1);

    [Description(
        "The ids of the stations to report, in any letter case. `*` matches any text, and `?` matches one character. A leading `!` excludes the matches.")]
    public IReadOnlyList<string> Stations { get; init; } = ["*"];

    /// <summary>A charger without a site has the site "".</summary>
    [Description("The sites to report, as patterns like those of `stations`. A connector must match all three lists.")]
    public IReadOnlyList<string> Sites { get; init; } = ["*"];

    [Description("The ids of the chargers to report, as patterns like those of `stations`.")]
    public IReadOnlyList<string> Chargers { get; init; } = ["*"];

    [Description("The URL at which the readers of a message reach the dashboard. The default is the address of the sending node.")]
    [Written(typeof(string))]
    public Uri? Dashboard { get; init; }

    public long AfterMs => (long)After.TotalMilliseconds;

    public long IntervalMs => (long)Interval.TotalMilliseconds;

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

    // An override names a single key of a target, such as notifications.ops.url.
    private static string NameOf(string key) =>
        key.Split('.') is [var name, var last] && Keys.Contains(last, StringComparer.OrdinalIgnoreCase) ? name : key;

    private static NotificationOptions? ReadTarget(string name, ConfigurationObject section)
    {
        var url = ReadUrl(section);
        var isMail = url is not null && new Uri(url).Scheme is "smtp" or "smtps";
        var isWebhook = url is not null && !isMail;
        var target = section.Bind<NotificationOptions>();
        NotificationFormat? format = isMail ? NotificationFormat.Mail : section.Has("format") ? target.Format : null;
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

        target = target with
        {
            Name = name,
            Url = new SecretText(url ?? ""),
            Format = format.GetValueOrDefault(),
            Secret = signingKey is null ? null : new SecretText(signingKey),
            From = section.ValueOf(nameof(From)) is { } from ? ReadAddress(from) : null,
            To = [.. ReadList(section.ValueOf(nameof(To)), "recipient")?.Select(entry => ReadAddress(entry.Value)) ?? []],
            After = TimeSpan.FromMilliseconds(section.ValueOf(nameof(After))?.Duration(zeroAllowed: true) ?? target.AfterMs),
            Interval = TimeSpan.FromMilliseconds(ReadInterval(section.ValueOf(nameof(Interval))) ?? target.IntervalMs),
            Stations = ReadList(section.ValueOf(nameof(Stations)), "station pattern")?.Select(entry => entry.Text).ToList() ?? target.Stations,
            Sites = ReadList(section.ValueOf(nameof(Sites)), "site pattern")?.Select(entry => entry.Text).ToList() ?? target.Sites,
            Chargers = ReadList(section.ValueOf(nameof(Chargers)), "charger pattern")?.Select(entry => entry.Text).ToList() ?? target.Chargers,
            Dashboard = ReadDashboard(section.ValueOf(nameof(Dashboard))),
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
        if (section.ValueOf(nameof(Url)) is null && !section.Has("urlFile")) section.ReportMissing("url", $"must be {UrlForm}");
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
