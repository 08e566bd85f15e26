using System.Text.RegularExpressions;
using Analytics.Actors.Node.Configuration;
using MailKit;
using MailKit.Net.Smtp;
using MailKit.Security;
using MimeKit;

namespace Analytics.Actors.Node.Notifications;

/// <summary>Sends a notification as a plain-text e-mail.</summary>
internal static partial class MailSender
{
    public static async Task SendAsync(NotificationOptions target, Notification notification, CancellationToken cancellation)
    {
        var url = new Uri(target.Url.Reveal());
        var (port, security) = ConnectionOf(url);
        using var message = MessageOf(target, notification);
        // The certificates of a private CA often have no revocation list, and would be rejected.
        using var client = new SmtpClient { CheckCertificateRevocation = false };
        // Opportunistic TLS (RFC 7435): where a connection without TLS is acceptable, so is an unknown certificate.
        if (security == SecureSocketOptions.StartTlsWhenAvailable)
            client.ServerCertificateValidationCallback = (_, certificate, _, _) => certificate is not null;
        try
        {
            await client.ConnectAsync(url.IdnHost, port, security, cancellation).ConfigureAwait(false);
            if (NotificationSender.CredentialsOf(url) is var (user, password))
                await client.AuthenticateAsync(user, password, cancellation).ConfigureAwait(false);
            await client.SendAsync(message, cancellation).ConfigureAwait(false);
        }
        catch (Exception failure) when (ReasonOf(failure, client.IsConnected) is { } reason)
        {
            throw new NotificationFailedException(reason) { IsPermanent = failure is AuthenticationException && !IsTemporary(failure) };
        }

        // MailKit ignores the errors of QUIT, including a cancellation.
        await client.DisconnectAsync(quit: true, cancellation).ConfigureAwait(false);
    }

    /// <summary>Returns the port and the encryption. A password never leaves this machine without TLS.</summary>
    public static (int Port, SecureSocketOptions Security) ConnectionOf(Uri url)
    {
        var (port, security) = url switch
        {
            { Scheme: "smtps" } => (465, SecureSocketOptions.SslOnConnect),
            { IsLoopback: true, UserInfo: "" } => (25, SecureSocketOptions.None),
            { IsLoopback: false, UserInfo: not "" } => (587, SecureSocketOptions.StartTls),
            _ => (25, SecureSocketOptions.StartTlsWhenAvailable),
        };
        return (url.Port > 0 ? url.Port : port, security);
    }

    private static MimeMessage MessageOf(NotificationOptions target, Notification notification)
    {
        var from = MailboxAddress.Parse(target.From!);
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

    private static bool IsTemporary(Exception failure) => failure.InnerException is SmtpCommandException { StatusCode: var status }
        && (int)status is >= 400 and < 500;

    // The server's own text is omitted, because it can quote the user name.
    private static string? ReasonOf(Exception failure, bool isConnected) => failure switch
    {
        AuthenticationException when IsTemporary(failure) => "The mail server cannot check the login at the moment.",
        AuthenticationException => EnhancedStatus().Match(failure.Message).Value switch
        {
            "" => "The mail server rejected the user name or the password.",
            ("5.7.30" or "5.7.139") and var status =>
                $"The mail server refused the login with status {status}, as Microsoft 365 does where passwords are disabled. "
                + "If the password is right, use an SMTP relay or a Teams webhook. OAuth is not supported.",
            var status => $"The mail server rejected the user name or the password with status {status}.",
        },
        ServiceNotAuthenticatedException => "The mail server requires a user name and a password. Add them to the URL.",
        SmtpCommandException { Mailbox: { } mailbox } command =>
            $"The mail server rejected the address {mailbox.Address} with status {(int)command.StatusCode}.",
        SmtpCommandException command => $"The mail server responded with status {(int)command.StatusCode}.",
        NotSupportedException when isConnected =>
            "The mail server offers no supported authentication. Remove the credentials, or use another port.",
        NotSupportedException => "The mail server does not offer STARTTLS, so the password was not sent. Use smtps:// or another port.",
        _ => null,
    };

    [GeneratedRegex(@"\b[45]\.[0-9]\.[0-9]{1,3}\b")]
    private static partial Regex EnhancedStatus();
}
