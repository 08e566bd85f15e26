using System.Net;
using System.Net.Sockets;
using System.Text;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Notifications;
using MailKit.Security;

namespace Analytics.Actors.Tests.Node.Notifications;

/// <summary>Tests the payloads, the size limits and the errors of each format against servers on loopback.</summary>
[Trait("Tier", "Component")]
public sealed class NotificationSenderTests : IAsyncLifetime
{
    private const string Link = "https://fleet.example.com/analytics/#/stations?state=down";

    private readonly FakeTimeProvider time = new(new DateTimeOffset(2025, 5, 1, 8, 0, 0, TimeSpan.Zero));
    private WebhookServer server = null!;

    public async Task InitializeAsync() => server = await WebhookServer.StartAsync();

    [Fact]
    public async Task Slack_gets_the_first_twenty_connectors_and_a_link()
    {
        await SendAsync(server.Target(NotificationFormat.Slack), [.. Enumerable.Range(1, 500).Select(number => $"CP{number}")]);
        var lines = ((string)server.Accepted.All.Single().Json["text"]!).Split('\n');
        lines[..3].ShouldBe(["500 connectors are down", "```", "CP1 connector 1: faulted (GroundFailure), down for 1 h 5 min"]);
        lines[22..].ShouldBe(["and 480 more", "```", $"<{Link}|Open the dashboard>"]);
    }

    [Fact]
    public async Task An_id_can_neither_mention_anyone_nor_end_the_code_block()
    {
        await SendAsync(server.Target(NotificationFormat.Slack), "<!channel> @all\n``` a&b\u202e");
        ((string)server.Accepted.All.Single().Json["text"]!).Split('\n')[2].ShouldStartWith(
            "&lt;!channel&gt; ＠all ''' a&amp;b  connector 1:");
    }

    [Fact]
    public async Task Teams_gets_an_adaptive_card_with_ids_as_plain_text()
    {
        await SendAsync(server.Target(NotificationFormat.Teams), "[a](https://example.com)");
        var attachment = server.Accepted.All.Single().Json["attachments"]![0]!;
        ((string?)attachment["contentType"]).ShouldBe("application/vnd.microsoft.card.adaptive");
        var run = attachment["content"]!["body"]![1]!["inlines"]![0]!;
        ((string?)run["type"]).ShouldBe("TextRun");
        ((string)run["text"]!).ShouldStartWith("[a](https://example.com) connector 1: faulted");
        ((string?)attachment["content"]!["actions"]![0]!["url"]).ShouldBe(Link);
    }

    [Theory]
    [InlineData("&")]
    [InlineData("桩")]
    [InlineData("🔌")]
    [InlineData("\"")]
    public async Task The_largest_message_fits_every_service(string character)
    {
        var text = string.Concat(Enumerable.Repeat(character, 1_000));
        var connectors = Enumerable.Range(0, 100)
            .Select(number => new ConnectorState(new(text, text, text + number), "unavailable", 0, [text]));
        var fleet = new FleetObservation.Current(
            1L << 40, [.. connectors], Enumerable.Range(0, 100).ToDictionary(number => text + number, _ => 0L), null);
        foreach (var format in new[] { NotificationFormat.Slack, NotificationFormat.Teams })
        {
            var target = server.Target(format) with { Dashboard = new Uri($"https://example.com/{new string('a', 230)}") };
            await NotificationSender.SendAsync(target, Notification.Compare(target, NotifiedOutages.None, fleet, "store"), time, default);
        }

        ((string)server.Accepted.All[0].Json["text"]!).Length.ShouldBeLessThan(5_000);
        Encoding.UTF8.GetByteCount(server.Accepted.All[1].Body).ShouldBeLessThan(28_000);
    }

    [Fact]
    public async Task The_json_format_is_signed_and_uses_the_credentials_of_the_url()
    {
        var key = new SecretText($"whsec_{Convert.ToBase64String(new byte[24])}");
        await SendAsync(server.Target() with { Secret = key, Url = new SecretText(server.Url.Replace("//", "//me:a%40b@")) }, "CP1");
        var request = server.Accepted.All.Single();
        request.Body.ShouldBe($$$"""
            {"type":"fleet.changed","timestamp":"2025-05-01T08:00:00Z","data":{"title":"1 connector is down","down_count":1,"recovered_count":0,
            "open_count":1,"down":[{"station":"CP1","charger":"CP1","gun":"1","state":"faulted","down_since":"2025-05-01T06:55:00Z",
            "error_codes":["GroundFailure"]}],"recovered":[],"silent_sources":[],"resumed_sources":[],"dashboard":"{{{Link}}}"}}
            """.ReplaceLineEndings(""));
        request.Headers["webhook-signature"].ShouldBe(
            WebhookSender.Signature(key, request.Headers["webhook-id"], "1746086400", request.Body));
        request.Headers["webhook-timestamp"].ShouldBe("1746086400");
        request.Headers["Authorization"].ShouldBe($"Basic {Convert.ToBase64String("me:a@b"u8)}");
    }

    // The expected value is from: printf 'msg_1.1746086400.{}' | openssl dgst -sha256 -hmac 0123456789abcdefghijklmn -binary | base64
    [Fact]
    public void The_signature_is_that_of_standard_webhooks() =>
        WebhookSender.Signature(
            new SecretText($"whsec_{Convert.ToBase64String("0123456789abcdefghijklmn"u8)}"), "msg_1", "1746086400", "{}")
            .ShouldBe("v1,ClK9kPE0t19JlWeHCV8yzjcwfCe+efi9iWAzvRpjnB8=");

    [Theory]
    [InlineData(404, "no_service", "HTTP 404 (no_service). Check that the webhook still exists")]
    [InlineData(404, $"Cannot POST /hooks/{WebhookServer.Token}", "HTTP 404. Check")]
    [InlineData(307, "", "HTTP 307. Redirects are not followed.")]
    [InlineData(200,
        "Webhook message delivery failed with error: Microsoft Teams endpoint returned HTTP error 429 with ContextId", "HTTP 429.")]
    public async Task A_refusal_is_explained_without_the_url(int status, string body, string reason)
    {
        server.Fail(status, body, ("Location", $"{server.Url}/moved"));
        var failure = await Should.ThrowAsync<NotificationFailedException>(SendAsync(server.Target(NotificationFormat.Teams), "CP1"));
        failure.Message.ShouldContain(reason);
        failure.ToString().ShouldNotContain(WebhookServer.Token);
        server.Received.All.Count.ShouldBe(1);
    }

    [Fact]
    public async Task A_server_that_hangs_is_abandoned()
    {
        server.Hang();
        var sending = SendAsync(server.Target(), "CP1");
        await server.Received.WaitFor(_ => true);
        time.Advance(NotificationSender.Limit);
        (await Should.ThrowAsync<NotificationFailedException>(sending)).Message.ShouldBe("The server did not respond within 30 s.");
    }

    [Fact]
    public async Task A_failed_handshake_is_explained()
    {
        var target = server.Target() with { Url = new SecretText(server.Url.Replace("http:", "https:")) };
        (await Should.ThrowAsync<NotificationFailedException>(SendAsync(target, "CP1"))).Message.ShouldStartWith(
            "The TLS handshake failed.");
    }

    [Fact]
    public async Task An_e_mail_is_plain_text_and_an_id_adds_no_header()
    {
        await using var mail = new MailServer();
        await SendAsync(MailTarget(mail.Url(), "a@example.com", "Night shift <b@example.com>"), "桩\r\nBcc: c@example.com");
        var message = mail.Messages.All.ShouldHaveSingleItem();
        mail.Recipients.All.ShouldBe(["<a@example.com>", "<b@example.com>"]);
        (message.Subject, message.HtmlBody).ShouldBe(("1 connector is down", null));
        message.TextBody!.ReplaceLineEndings("\n").TrimEnd()
            .ShouldBe($"桩  Bcc: c@example.com connector 1: faulted (GroundFailure), down for 1 h 5 min\n\nDashboard: {Link}");
    }

    [Theory]
    [InlineData("smtp", "wrong", "a@example.com", "The mail server rejected the user name or the password.")]
    [InlineData("smtp", null, "a@example.com", "The mail server requires a user name and a password.")]
    [InlineData("smtp", MailServer.Password, "a@unknown.example", "The mail server rejected the address a@unknown.example with status 550.")]
    [InlineData("smtps", MailServer.Password, "a@example.com", "The TLS handshake failed.")]
    public async Task A_refused_e_mail_is_explained(string scheme, string? password, string to, string reason)
    {
        await using var mail = new MailServer();
        (await Should.ThrowAsync<NotificationFailedException>(SendAsync(MailTarget(mail.Url(scheme, password), to), "CP1"))).Message
            .ShouldStartWith(reason);
        mail.Messages.All.ShouldBeEmpty();
    }

    [Fact]
    public async Task A_local_server_may_require_STARTTLS_with_its_own_certificate()
    {
        await using var mail = new MailServer(requiresTls: true);
        await SendAsync(MailTarget(mail.Url(), "a@example.com"), "CP1");
        mail.Messages.All.ShouldHaveSingleItem();
    }

    [Fact]
    public async Task Disabled_passwords_are_not_reported_as_a_wrong_password()
    {
        await using var mail = new MailServer(refusal: "550 5.7.30 Basic authentication is not supported");
        var failure = await Should.ThrowAsync<NotificationFailedException>(SendAsync(MailTarget(mail.Url(password: "x"), "a@example.com"), "CP1"));
        failure.Message.ShouldContain("status 5.7.30, as Microsoft 365");
    }

    [Fact]
    public async Task A_temporary_failure_of_the_login_is_not_reported_as_a_wrong_password()
    {
        await using var mail = new MailServer(refusal: "454 4.7.0 Try again later");
        var failure = await Should.ThrowAsync<NotificationFailedException>(SendAsync(MailTarget(mail.Url(password: "x"), "a@example.com"), "CP1"));
        (failure.Message, failure.IsPermanent).ShouldBe(("The mail server cannot check the login at the moment.", false));
    }

    [Fact]
    public async Task A_sign_in_page_confirms_no_chat_message()
    {
        server.Fail(200, "ok", ("Content-Type", "text/html"));
        await SendAsync(server.Target(NotificationFormat.Slack), "CP1");
        server.Fail(200, "\n<!doctype html>Sign in", ("Content-Type", "text/html"));
        (await Should.ThrowAsync<NotificationFailedException>(SendAsync(server.Target(NotificationFormat.Slack), "CP1"))).Message
            .ShouldContain("sign-in page");
    }

    [Theory]
    [InlineData(true, "The proxy responded with HTTP 403.")]
    [InlineData(false, "The connection to the proxy failed.")]
    public async Task A_failing_proxy_is_named(bool isListening, string reason)
    {
        using var closed = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        closed.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        server.Fail(403);
        var proxy = new WebProxy(isListening ? server.Url : $"http://{closed.LocalEndPoint}");
        var target = server.Target() with { Url = new SecretText(server.Url.Replace("http:", "https:")) };

        var sending = WebhookSender.SendAsync(target, NotificationOf(target, "CP1"), time.GetUtcNow(), default, proxy);
        (await Should.ThrowAsync<NotificationFailedException>(sending)).Message.ShouldStartWith(reason);
    }

    [Theory]
    [InlineData("smtps://u:p@mail.example.com", 465, SecureSocketOptions.SslOnConnect)]
    [InlineData("smtp://u:p@mail.example.com", 587, SecureSocketOptions.StartTls)]
    [InlineData("smtp://u:p@mail.example.com:25", 25, SecureSocketOptions.StartTls)]
    [InlineData("smtp://mail.example.com", 25, SecureSocketOptions.StartTlsWhenAvailable)]
    [InlineData("smtp://localhost:2525", 2525, SecureSocketOptions.None)]
    public void A_password_requires_TLS_beyond_loopback(string address, int port, SecureSocketOptions security) =>
        MailSender.ConnectionOf(new Uri(address)).ShouldBe((port, security));

    public async Task DisposeAsync() => await server.DisposeAsync();

    private static NotificationOptions MailTarget(string address, params string[] to) =>
        new() { Name = "mail", Url = new SecretText(address), Format = NotificationFormat.Mail, From = "fleet@example.com", To = to };

    private Task SendAsync(NotificationOptions target, params string[] stations) =>
        NotificationSender.SendAsync(target, NotificationOf(target, stations), time, default);

    private Notification NotificationOf(NotificationOptions target, params string[] stations)
    {
        var nowMs = time.GetUtcNow().ToUnixTimeMilliseconds();
        var connectors = stations.Select(
            station => new ConnectorState(new(station, station, "1"), "faulted", nowMs - 3_900_000, ["GroundFailure"]));
        var fleet = new FleetObservation.Current(
            nowMs, [.. connectors], new Dictionary<string, long>(), new Uri("https://fleet.example.com/analytics/"));
        return Notification.Compare(target, NotifiedOutages.None, fleet, "store");
    }
}
