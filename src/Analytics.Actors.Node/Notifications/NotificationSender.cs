using Analytics.Actors.Node.Configuration;

namespace Analytics.Actors.Node.Notifications;

/// <summary>Delivers a notification to a target of any format, within a time limit.</summary>
internal static class NotificationSender
{
    public static readonly TimeSpan Limit = TimeSpan.FromSeconds(30);

    /// <exception cref="NotificationFailedException">The target has not confirmed the message.</exception>
    public static async Task SendAsync(
        NotificationOptions target, Notification notification, TimeProvider time, CancellationToken cancellation)
    {
        using var timeout = new CancellationTokenSource(Limit, time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(cancellation, timeout.Token);
        try
        {
            await (target.Format == NotificationFormat.Mail
                ? MailSender.SendAsync(target, notification, either.Token)
                : WebhookSender.SendAsync(target, notification, time.GetUtcNow(), either.Token)).ConfigureAwait(false);
        }
        catch (Exception) when (either.IsCancellationRequested)
        {
            cancellation.ThrowIfCancellationRequested();
            throw new NotificationFailedException($"The server did not respond within {Limit.TotalSeconds:0} s.");
        }
        catch (Exception failure) when (failure is not NotificationFailedException)
        {
            throw new NotificationFailedException(ReasonOf(failure));
        }
    }

    /// <summary>Returns the credentials in a URL, or null if it has none.</summary>
    public static (string User, string Password)? CredentialsOf(Uri url) =>
        url.UserInfo.Split(':', 2) is [{ Length: > 0 } user, .. var rest]
        ? (Uri.UnescapeDataString(user), Uri.UnescapeDataString(rest.FirstOrDefault("")))
        : null;

    private static string ReasonOf(Exception failure) => failure switch
    {
        MailKit.Security.SslHandshakeException or HttpRequestException { HttpRequestError: HttpRequestError.SecureConnectionError } =>
            "The TLS handshake failed. Check the scheme and the port of the URL, and that this machine trusts the server's certificate. "
            + "The variable SSL_CERT_FILE can name the certificate of a private CA.",
        _ when failure.GetBaseException() is System.Net.Sockets.SocketException socket =>
            $"The connection failed ({socket.SocketErrorCode}). Check the host and the port of the URL.",
        HttpRequestException request => $"The request failed ({request.HttpRequestError}).",
        _ => $"The connection failed ({failure.GetType().Name}).",
    };
}
