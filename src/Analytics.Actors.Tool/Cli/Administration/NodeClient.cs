using System.CommandLine;
using System.Diagnostics;
using System.Net;
using System.Net.Http.Headers;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Http;
using Analytics.Actors.Node.Http.Access;
using Analytics.Actors.Node.Http.Contract;
using Analytics.Actors.Node.Http.Peers;

namespace Analytics.Actors.Tool.Cli.Administration;

/// <summary>The HTTP client that commands use to call a running node's API. It reports failures on standard error, with a remedy.</summary>
internal sealed class NodeClient(HttpClient http, TextWriter error)
{
    public const string TokenVariable = "ANALYTICS_TOKEN";
    public const string AddressVariable = "ANALYTICS_ADDRESS";
    private const string AddressName = "--address", LocalAddress = "127.0.0.1:8000";
    private const string Token = "--token", Ca = "--ca", Certificate = "--certificate", Key = "--key";

    public static Option<string> Address() =>
        new(AddressName)
        {
            Description = $"HTTP API address of any node. [default: {AddressVariable}, else {LocalAddress}]",
            HelpName = "HOST:PORT",
            DefaultValueFactory = _ => DefaultAddress,
        };

    public static string DefaultAddress => Environment.GetEnvironmentVariable(AddressVariable) is { Length: > 0 } address ? address : LocalAddress;

    public static Option<bool> Json() => new("--json") { Description = "Print the output as JSON." };

    public static Option<string> By(string description) => new("--by")
    {
        Description = $"{description} [default: USER@HOST]", HelpName = "NAME", DefaultValueFactory = _ => $"{Environment.UserName}@{Environment.MachineName}",
    };

    /// <summary>Returns true for an option that selects the node or authenticates to it.</summary>
    public static bool IsAccess(Option option) => option.Name == AddressName || option is CredentialOption;

    /// <summary>Adds the authentication options to every command that calls a node.</summary>
    public static void AddAccessOptions(Command command)
    {
        foreach (var below in command.Subcommands) AddAccessOptions(below);
        if (!command.Options.Any(option => option.Name == AddressName)) return;
        // An option keeps a list of its commands, so a static option would keep every command tree of the process alive.
        command.Add(new CredentialOption(Token, "TOKEN", $"API bearer token. Prefer the environment variable {TokenVariable}."));
        command.Add(new CredentialOption(Ca, "FILE", "CA certificate (PEM) for verifying the node, if the system does not trust its CA."));
        command.Add(new CredentialOption(Certificate, "FILE", "Client certificate (PEM) for mutual TLS."));
        command.Add(new CredentialOption(Key, "FILE", "Private key (PEM) of the client certificate. [default: the --certificate file]"));
    }

    /// <summary>Creates a client with the address and the credentials in a command's options.</summary>
    public static HttpClient Connect(ParseResult parse, TimeSpan timeout) => Connect(
        parse.GetValue<string>(AddressName)!, Credential(parse, Token) ?? Environment.GetEnvironmentVariable(TokenVariable),
        Credential(parse, Ca), Credential(parse, Certificate), Credential(parse, Key), CliInvocation.Timeout(parse, timeout));

    /// <summary>Creates a client with the token from the environment, if there is one.</summary>
    public static HttpClient Connect(string address, TimeSpan timeout) =>
        Connect(address, Environment.GetEnvironmentVariable(TokenVariable), null, null, null, timeout);

    /// <exception cref="BadArgumentsException">The address is invalid, or a file cannot be used.</exception>
    public static HttpClient Connect(string address, string? token, string? ca, string? certificate, string? key, TimeSpan timeout)
    {
        if (key is not null && certificate is null) throw new BadArgumentsException("--key requires --certificate.");
        // A bare number such as 8002 would be parsed as an IPv4 address, which the user does not intend.
        if (address.Length > 0 && address.All(char.IsAsciiDigit))
            throw new BadArgumentsException($"{AddressName} {address}: The value must be HOST:PORT, such as 127.0.0.1:{address}.");
        var scheme = ca is null && certificate is null ? "http" : "https";
        if (!Uri.TryCreate(address.Contains("://", StringComparison.Ordinal) ? address : $"{scheme}://{address}", UriKind.Absolute, out var uri)
            || uri.Scheme is not ("http" or "https"))
            throw new BadArgumentsException(
                $"{AddressName} {address}: The value must be the HOST:PORT of a node's API, such as 127.0.0.1:8000. For TLS, use https://HOST:PORT.");
        var handler = new SocketsHttpHandler { AllowAutoRedirect = false };
        if (ca is not null) handler.SslOptions.CertificateChainPolicy = ServerTls.TrustOnly(Pem("--ca", ca, () => ServerTls.Authorities("--ca", ca)));
        if (certificate is not null)
            handler.SslOptions.ClientCertificateContext = SslStreamCertificateContext.Create(
                Pem("--certificate", certificate, () => X509Certificate2.CreateFromPemFile(certificate, key)), null, offline: true);
        var http = new HttpClient(handler) { BaseAddress = uri, Timeout = timeout };
        if (string.IsNullOrWhiteSpace(token)) return http;
        // An invalid token cannot be sent, and the message must not show it.
        if (!AccessToken.IsBearer(token.Trim())) throw new BadArgumentsException($"--token: The value must be a JWT, or {AccessToken.Form}.");
        http.DefaultRequestHeaders.Authorization = new AuthenticationHeaderValue("Bearer", token.Trim());
        return http;
    }

    private static string? Credential(ParseResult parse, string name) => parse.CommandResult.Command.Options.OfType<CredentialOption>()
        .Where(option => option.Name == name).Select(parse.GetValue).FirstOrDefault();

    private static T Pem<T>(string option, string file, Func<T> read)
    {
        try
        {
            return read();
        }
        catch (Exception wrong) when (wrong is CryptographicException or IOException or UnauthorizedAccessException or ArgumentException
            or EndpointUnavailableException)
        {
            throw new BadArgumentsException($"{option} {file}: Cannot load the PEM file: {wrong.Message}");
        }
    }

    private string reportedUnreachable = "";
    private bool hasResponded;
    private readonly long createdAt = Stopwatch.GetTimestamp();

    /// <summary>True if the command has run for so long that a closed connection is no rejection of its protocol.</summary>
    public bool HasWaited => Stopwatch.GetElapsedTime(createdAt) > TimeSpan.FromSeconds(10);

    /// <summary>The status of the last request, or null if it had no response.</summary>
    public HttpStatusCode? Status { get; private set; }

    /// <summary>True if the node has refused the last request, which has therefore changed nothing.</summary>
    public bool WasRefused => (int?)Status is >= 400 and < 500;

    public Task<T?> GetAsync<T>(GetRoute<T> route, CancellationToken cancellation)
        where T : class => SendAsync(() => http.GetAsync(route.Target, cancellation), ReadAsync<T>, cancellation);

    public async Task<T?> PostAsync<TBody, T>(PostRoute<TBody, T> route, TBody body, CancellationToken cancellation)
        where TBody : ApiRequest
        where T : class
    {
        using var content = new StringContent(ApiJson.Write(body), Encoding.UTF8, new MediaTypeHeaderValue("application/json"));
        // A node closes the connection after it has refused a body for its size, and a client that is still sending would not get the reason.
        using var request = new HttpRequestMessage(HttpMethod.Post, route.Target) { Content = content };
        request.Headers.ExpectContinue = content.Headers.ContentLength > NodeServer.RequestBytesMax;
        return await SendAsync(() => http.SendAsync(request, cancellation), ReadAsync<T>, cancellation).ConfigureAwait(false);
    }

    /// <summary>Copies a large response to a stream, and returns that stream. The timeout applies only until the response begins.</summary>
    public Task<Stream?> DownloadAsync(GetRoute<Stream> route, Stream target, CancellationToken cancellation) => SendAsync<Stream>(
        () => http.GetAsync(route.Target, HttpCompletionOption.ResponseHeadersRead, cancellation),
        async (content, stop) =>
        {
            await content.CopyToAsync(target, stop).ConfigureAwait(false);
            return target;
        },
        cancellation);

    /// <summary>Posts a large body. The node can refuse the request before the body is sent.</summary>
    /// <param name="ended">Runs before any failure is reported.</param>
    public Task<T?> UploadAsync<T>(PostRoute<Stream, T> route, HttpContent content, Action ended, CancellationToken cancellation)
        where T : class => SendAsync(
        async () =>
        {
            using var request = new HttpRequestMessage(HttpMethod.Post, route.Target) { Content = content, Headers = { ExpectContinue = true } };
            try
            {
                return await http.SendAsync(request, cancellation).ConfigureAwait(false);
            }
            finally
            {
                ended();
            }
        },
        ReadAsync<T>, cancellation);

    private static async Task<T?> ReadAsync<T>(HttpContent content, CancellationToken cancellation)
        where T : class => ReceivedJson.Read<T>(await content.ReadAsStringAsync(cancellation).ConfigureAwait(false));

    /// <summary>Returns null if the node rejected the request or did not respond. The reason has then been written to standard error.</summary>
    private async Task<T?> SendAsync<T>(
        Func<Task<HttpResponseMessage>> request, Func<HttpContent, CancellationToken, Task<T?>> read, CancellationToken cancellation)
        where T : class
    {
        HttpStatusCode? status = null;
        try
        {
            using var response = await request().ConfigureAwait(false);
            (hasResponded, status) = (true, response.StatusCode);
            // A command may send two requests for one view. The same warning is printed only once, until all nodes respond again.
            var nowSilent = response.Headers.TryGetValues(ClusterRoutes.UnreachableHeader, out var silent)
                ? string.Join(", ", silent.SelectMany(nodes => nodes.Split(',')))
                : "";
            if (nowSilent.Length > 0 && nowSilent != reportedUnreachable)
                await ReportAsync($"No response from {nowSilent}. The affected data comes from the database or is missing.").ConfigureAwait(false);
            reportedUnreachable = nowSilent;
            if (response.IsSuccessStatusCode && await read(response.Content, cancellation).ConfigureAwait(false) is { } received) return received;
            var text = await response.Content.ReadAsStringAsync(cancellation).ConfigureAwait(false);
            var body = JsonNode.Parse(text);
            var why = body is JsonObject ? ApiJson.Read<ErrorView>(text).Error ?? text : text;
            // A command that fails silently would look like a command that has no output.
            if (string.IsNullOrWhiteSpace(why) || body is null)
                why = $"The node at {http.BaseAddress} returned HTTP {(int)response.StatusCode} without a reason. Retry, or try another node with --address.";
            if (response.StatusCode == HttpStatusCode.Unauthorized) why = http.DefaultRequestHeaders.Authorization is null
                ? $"The node at {http.BaseAddress} requires authentication. Use --token, {TokenVariable} or --certificate."
                // For a JWT, the node reports why it was rejected.
                : response.Headers.WwwAuthenticate.FirstOrDefault()?.Parameter is { Length: > 0 } wrong
                ? $"The node at {http.BaseAddress} rejected the token (--token or {TokenVariable}): {wrong}"
                : $"The node at {http.BaseAddress} rejected the token (--token or {TokenVariable}). Use a token from the node's http.tokens setting.";
            if (response.StatusCode == HttpStatusCode.BadRequest) throw new BadArgumentsException(why);
            await ReportAsync(why).ConfigureAwait(false);
        }
        catch (HttpRequestException failure)
        {
            await ReportAsync(
                $"Cannot connect to a node at {http.BaseAddress}: {Reason(failure)}\nSet --address to a node's http.host and http.port. "
                + "To start a node, run \"analytics node\". To start a complete system, run \"analytics demo\".").ConfigureAwait(false);
        }
        catch (JsonException)
        {
            await ReportAsync($"The server at {http.BaseAddress} is not an Analytics.Actors node. Check --address.").ConfigureAwait(false);
        }
        catch (TaskCanceledException) when (!cancellation.IsCancellationRequested)
        {
            await ReportAsync($"The node at {http.BaseAddress} did not respond within {http.Timeout.TotalSeconds:0} s. Try another node with --address.")
                .ConfigureAwait(false);
        }
        finally
        {
            // Requests for the progress can end while this one runs.
            Status = status;
        }

        return null;
    }

    private Task ReportAsync(string text) => error.WriteLineAsync(HelpText.AsTyped(text));

    // The outer message may only refer to the inner exception.
    private string Reason(HttpRequestException failure) => failure.InnerException switch
    {
        // A TLS port ends a plaintext request in this way.
        _ when !hasResponded && !HasWaited && failure.HttpRequestError == HttpRequestError.ResponseEnded && http.BaseAddress is { Scheme: "http" } plain =>
            $"The server closed the connection, so it may require TLS. Try --address https://{plain.Authority}, and add --ca FILE if this machine does not "
            + "trust the server's certificate.",
        null or SocketException => failure.Message,
        _ when failure.HttpRequestError == HttpRequestError.SecureConnectionError => $"The TLS handshake failed: {failure.GetBaseException().Message}",
        var inner => inner.Message,
    };

    private sealed class CredentialOption : Option<string?>
    {
        public CredentialOption(string name, string helpName, string description) : base(name) => (HelpName, Description) = (helpName, description);
    }
}
