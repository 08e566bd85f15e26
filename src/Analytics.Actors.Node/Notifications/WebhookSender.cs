using System.Globalization;
using System.Net;
using System.Net.Http.Headers;
using System.Net.Mime;
using System.Security.Cryptography;
using System.Text;
using System.Text.RegularExpressions;
using Analytics.Actors.Core;
using Analytics.Actors.Node.Configuration;

namespace Analytics.Actors.Node.Notifications;

/// <summary>Posts a notification to a webhook.</summary>
internal static partial class WebhookSender
{
    private const int ResponseBytesRead = 512;

    public static async Task SendAsync(
        NotificationOptions target, Notification notification, DateTimeOffset now, CancellationToken cancellation, IWebProxy? proxy = null)
    {
        var url = new Uri(target.Url.Reveal());
        proxy ??= url.IsLoopback ? null : HttpClient.DefaultProxy;
        var usesProxy = proxy?.GetProxy(url) is not null && !proxy.IsBypassed(url);
        var body = WebhookPayloads.Of(target.Format, notification).ToJsonString(ReadableJson.Compact);
        // Without a propagator, the handler creates no trace, which would contain the URL.
        using var handler =
            new SocketsHttpHandler { AllowAutoRedirect = false, UseProxy = usesProxy, Proxy = proxy, ActivityHeadersPropagator = null };
        using var http = new HttpMessageInvoker(handler);
        using var request = new HttpRequestMessage(HttpMethod.Post, url);
        request.Content = new StringContent(body, Encoding.UTF8, MediaTypeNames.Application.Json);
        request.Headers.UserAgent.Add(new ProductInfoHeaderValue("Analytics.Actors", null));
        if (NotificationSender.CredentialsOf(url) is var (user, password))
            request.Headers.Authorization = new AuthenticationHeaderValue(
                "Basic", Convert.ToBase64String(Encoding.UTF8.GetBytes($"{user}:{password}")));
        if (target.Format == NotificationFormat.Json)
        {
            var seconds = now.ToUnixTimeSeconds().ToString(CultureInfo.InvariantCulture);
            request.Headers.Add("webhook-id", notification.Id);
            request.Headers.Add("webhook-timestamp", seconds);
            if (target.Secret is { } key) request.Headers.Add("webhook-signature", Signature(key, notification.Id, seconds, body));
        }

        try
        {
            using var response = await http.SendAsync(request, cancellation).ConfigureAwait(false);
            if (response.IsSuccessStatusCode && target.Format == NotificationFormat.Json) return;
            Check(response, await BeginningOfAsync(response.Content, cancellation).ConfigureAwait(false), url, now);
        }
        catch (HttpRequestException failure) when (usesProxy && ProblemOfProxy(failure) is { } problem)
        {
            throw new NotificationFailedException($"{problem} Check the proxy, and the variables HTTPS_PROXY, HTTP_PROXY and NO_PROXY.");
        }
    }

    private static string? ProblemOfProxy(HttpRequestException failure) => failure switch
    {
        { HttpRequestError: HttpRequestError.ProxyTunnelError, StatusCode: { } status } => $"The proxy responded with HTTP {(int)status}.",
        { HttpRequestError: HttpRequestError.ConnectionError or HttpRequestError.NameResolutionError or HttpRequestError.ProxyTunnelError } =>
            "The connection to the proxy failed.",
        _ => null,
    };

    private static void Check(HttpResponseMessage response, string text, Uri url, DateTimeOffset now)
    {
        var status = (int)response.StatusCode;
        // The content type does not show this, because Slack's "ok" is text/html too.
        if (response.IsSuccessStatusCode && text.TrimStart('\uFEFF').StartsWith('<'))
            throw new NotificationFailedException("The server responded with a web page, such as a sign-in page. Check the URL and the proxy.");
        // The older connectors of Teams report an error in the body of a successful response.
        if (response.IsSuccessStatusCode && TeamsError().Match(text) is var error)
        {
            if (!error.Success) return;
            status = int.Parse(error.Groups[1].ValueSpan, CultureInfo.InvariantCulture);
        }

        var code = SlackError().IsMatch(text) && !url.OriginalString.Contains(text, StringComparison.Ordinal) ? $" ({text})" : "";
        var retryAfter = response.Headers.RetryAfter?.Delta ?? response.Headers.RetryAfter?.Date - now;
        throw new NotificationFailedException(
            $"The server responded with HTTP {status}{code}.{AdviceFor(status)}", retryAfter.GetValueOrDefault())
        {
            IsPermanent = status is 401 or 410,
        };
    }

    /// <summary>Returns the header <c>webhook-signature</c> of the specification Standard Webhooks.</summary>
    public static string Signature(SecretText key, string id, string seconds, string body)
    {
        var bytes = Convert.FromBase64String(key.Reveal()[NotificationOptions.SigningKeyPrefix.Length..]);
        return $"v1,{Convert.ToBase64String(HMACSHA256.HashData(bytes, Encoding.UTF8.GetBytes($"{id}.{seconds}.{body}")))}";
    }

    private static async Task<string> BeginningOfAsync(HttpContent content, CancellationToken cancellation)
    {
        var bytes = new byte[ResponseBytesRead];
        var stream = await content.ReadAsStreamAsync(cancellation).ConfigureAwait(false);
        var count = await stream.ReadAtLeastAsync(bytes, bytes.Length, throwOnEndOfStream: false, cancellation).ConfigureAwait(false);
        return Encoding.UTF8.GetString(bytes, 0, count).Trim();
    }

    private static string AdviceFor(int status) => status switch
    {
        >= 300 and < 400 => " Redirects are not followed. Configure the final URL.",
        400 => " Check the key \"format\".",
        401 or 403 or 404 or 410 => " Check that the webhook still exists, and that its URL is complete.",
        _ => "",
    };

    [GeneratedRegex("Microsoft Teams endpoint returned HTTP error ([0-9]{3})")]
    private static partial Regex TeamsError();

    // Only error codes such as "no_service" are shown, because other responses can quote the URL.
    [GeneratedRegex(@"^[a-z]{2,20}(_[a-z]{1,20}){1,5}\z")]
    private static partial Regex SlackError();
}
