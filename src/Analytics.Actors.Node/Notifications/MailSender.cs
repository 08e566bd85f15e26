using Analytics.Actors.Node.Configuration;
using MailKit;
using MailKit.Net.Smtp;
using MailKit.Security;
using MimeKit;

namespace Analytics.Actors.Node.Notifications;

/// <summary>Sends a notification as a plain-text e-mail.</summary>
internal static class MailSender
{
    public static async Task SendAsync(NotificationOptions target, Notification notification, CancellationToken cancellation)
    {
        var url = new Uri(target.Url.Reveal());
        var (port, security) = ConnectionOf(url);
        using var message = MessageOf(target, notification);
        // The certificates of a private CA often have no revocation list, and would be rejected.
        using var client = new SmtpClient { CheckCertificateRevocation = false };
        try
        {
            await client.ConnectAsync(url.IdnHost, port, security, cancellation).ConfigureAwait(false);
            if (NotificationSender.CredentialsOf(url) is var (user, password))
                await client.AuthenticateAsync(user, password, cancellation).ConfigureAwait(false);
            await client.SendAsync(message, cancellation).ConfigureAwait(false);
        }
        catch (Exception failure) when (ReasonOf(failure, client.IsConnected) is { } reason)
        {
            throw new NotificationFailedException(reason);
        }

        // MailKit ignores the errors of QUIT, including a cancellation.
        await client.DisconnectAsync(quit: true, cancellation).ConfigureAwait(false);
    }

    /// <summary>Returns the port and the encryption. A password never leaves this machine without TLS.</summary>
    public static (int Port, SecureSocketOptions Security) ConnectionOf(Uri url)
    {
        var (port, security) = url.Scheme == "smtps" ? (465, SecureSocketOptions.SslOnConnect)
            : url.IsLoopback ? (25, SecureSocketOptions.None)
            : url.UserInfo.Length > 0 ? (587, SecureSocketOptions.StartTls)
            : (25, SecureSocketOptions.StartTlsWhenAvailable);
        return (url.Port > 0 ? url.Port : port, security);
    }

    private static MimeMessage MessageOf(NotificationOptions target, Notification notification)
    {
        var from = MailboxAddress.Parse(target.From);
        var link = notification.Link is null ? "" : $"\nDashboard: {notification.Link.AbsoluteUri}\n";
        var body = new TextPart("plain") { Text = $"{string.Join('\n', NotificationText.Lines(notification))}\n{link}" };
        var message = new MimeMessage([from], target.To.Select(to => MailboxAddress.Parse(to)), NotificationText.Title(notification), body)
        {
            MessageId = $"{notification.Id}@{from.GetAddress(idnEncode: true).Split('@')[^1]}",
        };
        // RFC 3834: prevents out-of-office replies.
        message.Headers.Add("Auto-Submitted", "auto-generated");
        return message;
    }

    // The server's own text is omitted, because it can quote the user name.
    private static string? ReasonOf(Exception failure, bool isConnected) => failure switch
    {
        AuthenticationException => "The mail server rejected the user name or the password.",
        ServiceNotAuthenticatedException => "The mail server requires a user name and a password. Add them to the URL.",
        SmtpCommandException { Mailbox: { } mailbox } command =>
            $"The mail server rejected the address {mailbox.Address} with status {(int)command.StatusCode}.",
        SmtpCommandException command => $"The mail server responded with status {(int)command.StatusCode}.",
        NotSupportedException when isConnected =>
            "The mail server offers no supported authentication. Remove the credentials, or use another port.",
        NotSupportedException => "The mail server does not offer STARTTLS, so the password was not sent. Use smtps:// or another port.",
        _ => null,
    };
}
