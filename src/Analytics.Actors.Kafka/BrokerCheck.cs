using System.Buffers.Binary;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;

namespace Analytics.Actors.Kafka;

/// <summary>How an endpoint responds to a Kafka client that uses neither TLS nor SASL.</summary>
internal enum BrokerProbeResult
{
    /// <summary>The endpoint responds to metadata requests.</summary>
    Open,

    /// <summary>The endpoint requires a TLS handshake.</summary>
    RequiresTls,

    /// <summary>The endpoint speaks the Kafka protocol, but closes the connection without SASL authentication.</summary>
    RequiresSasl,

    /// <summary>The endpoint accepts the connection, but does not respond or closes it.</summary>
    Silent,

    /// <summary>The endpoint responds, but not with the Kafka protocol.</summary>
    Other,

    /// <summary>The connection cannot be established.</summary>
    Unreachable,
}

/// <summary>
/// Diagnoses within seconds why brokers cannot be used. It opens its own connections, because librdkafka retries until its timeout and only hints at
/// TLS or SASL problems in its log.
/// </summary>
internal static class BrokerCheck
{
    private const short ApiVersions = 18, Metadata = 3;
    private const byte TlsAlert = 21, TlsVersion = 3;
    private const int ResponseBytesMax = 16 * 1024 * 1024;

    // Brokers are probed in parallel, each in at most three sequential steps.
    private static readonly TimeSpan StepLimit = TimeSpan.FromSeconds(5);

    /// <summary>Verifies that at least one broker can be used without TLS and authentication.</summary>
    /// <param name="bootstrapServers">Comma-separated host:port pairs.</param>
    /// <param name="remedy">The advice for a broker that requires TLS or authentication. Null if the caller does not support such brokers.</param>
    /// <param name="stepLimit">The timeout of each step of the diagnosis, or null for the default.</param>
    /// <exception cref="BrokerUnavailableException">No broker can be used. The message describes the most informative failure.</exception>
    public static async Task RequireOpenAsync(
        string bootstrapServers, CancellationToken cancellation = default, string? remedy = null, TimeSpan? stepLimit = null)
    {
        var addresses = Addresses(bootstrapServers)
            ?? throw new BrokerUnavailableException($"Invalid broker list \"{bootstrapServers}\". Use HOST:PORT, and separate several brokers with commas.");
        var found = await Task.WhenAll(addresses.Select(address => ProbeAsync(address.Host, address.Port, stepLimit ?? StepLimit, cancellation)))
            .ConfigureAwait(false);
        if (found.Any(one => one.Result == BrokerProbeResult.Open)) return;
        // A broker that responds explains more than an unreachable one. The enum is sorted accordingly.
        var best = found.Zip(addresses).OrderBy(one => one.First.Result).First();
        throw new BrokerUnavailableException(Describe($"{best.Second.Host}:{best.Second.Port}", best.First.Result, best.First.Detail, remedy));
    }

    /// <summary>Parses a broker list. Returns null if the list is empty or contains an invalid address.</summary>
    public static IReadOnlyList<(string Host, int Port)>? Addresses(string bootstrapServers)
    {
        List<(string, int)> addresses = [];
        foreach (var server in bootstrapServers.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries))
        {
            var colon = server.LastIndexOf(':');
            var host = colon > 0 ? server[..colon].Trim('[', ']') : "";
            if (host.Length == 0 || host.Contains('/', StringComparison.Ordinal) || !ushort.TryParse(server.AsSpan(colon + 1), out var port) || port == 0)
                return null;
            addresses.Add((host, port));
        }

        return addresses.Count == 0 ? null : addresses;
    }

    /// <summary>Formats a probe result as a message for users.</summary>
    public static string Describe(string address, BrokerProbeResult result, string detail = "", string? remedy = null) => result switch
    {
        BrokerProbeResult.RequiresTls when remedy is not null => $"The broker at {address} requires TLS: {remedy}",
        BrokerProbeResult.RequiresSasl when remedy is not null => $"The broker at {address} requires SASL authentication: {remedy}",
        BrokerProbeResult.Open => $"The broker at {address} is reachable.",
        BrokerProbeResult.RequiresTls => $"The broker at {address} requires TLS, which this command does not support. Use a PLAINTEXT listener.",
        BrokerProbeResult.RequiresSasl =>
            $"The broker at {address} requires SASL authentication, which this command does not support. Use a PLAINTEXT listener.",
        BrokerProbeResult.Silent => $"Cannot reach a broker at {address}: the server accepts the connection but does not respond.",
        BrokerProbeResult.Other => $"Cannot reach a broker at {address}: the server is not a Kafka broker.",
        _ => $"Cannot reach a broker at {address}: {detail}",
    };

    private static async Task<(BrokerProbeResult Result, string Detail)> ProbeAsync(string host, int port, TimeSpan stepLimit, CancellationToken cancellation)
    {
        var first = await TryAsync(host, port, stepLimit, ProbeKafkaAsync, cancellation).ConfigureAwait(false);
        if (first.Result != BrokerProbeResult.Silent) return first;
        var second = await TryAsync(host, port, stepLimit, ProbeTlsAsync, cancellation).ConfigureAwait(false);
        return second.Result is BrokerProbeResult.RequiresTls or BrokerProbeResult.Other ? second : first;
    }

    private static async Task<(BrokerProbeResult Result, string Detail)> TryAsync(
        string host, int port, TimeSpan stepLimit, Func<string, NetworkStream, CancellationToken, Task<BrokerProbeResult>> probe,
        CancellationToken cancellation)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        limit.CancelAfter(stepLimit);
        using var client = new TcpClient();
        try
        {
            await client.ConnectAsync(host, port, limit.Token).ConfigureAwait(false);
        }
        catch (SocketException refused)
        {
            return (BrokerProbeResult.Unreachable, refused.SocketErrorCode switch
            {
                SocketError.ConnectionRefused => "the connection was refused.",
                SocketError.HostNotFound or SocketError.NoData or SocketError.TryAgain => $"the host name {host} cannot be resolved.",
                _ => refused.Message,
            });
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            return (BrokerProbeResult.Unreachable, $"the connection timed out after {stepLimit.TotalSeconds:0} s.");
        }

        try
        {
            return (await probe(host, client.GetStream(), limit.Token).ConfigureAwait(false), "");
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            return (BrokerProbeResult.Silent, "");
        }
        catch (IOException)
        {
            // The server closed the connection.
            return (BrokerProbeResult.Silent, "");
        }
    }

    // Every broker responds to ApiVersions without authentication. A SASL listener responds to Metadata only after authentication.
    private static async Task<BrokerProbeResult> ProbeKafkaAsync(string host, NetworkStream stream, CancellationToken limit)
    {
        await stream.WriteAsync(BuildRequest(ApiVersions, 0, 1, []), limit).ConfigureAwait(false);
        if (await ReadResponseAsync(stream, 1, limit).ConfigureAwait(false) is not BrokerProbeResult.Open and var result) return result;
        try
        {
            // Request the metadata for an empty topic list.
            await stream.WriteAsync(BuildRequest(Metadata, 1, 2, [0, 0, 0, 0]), limit).ConfigureAwait(false);
            return await ReadResponseAsync(stream, 2, limit).ConfigureAwait(false) == BrokerProbeResult.Open
                ? BrokerProbeResult.Open : BrokerProbeResult.RequiresSasl;
        }
        catch (IOException)
        {
            return BrokerProbeResult.RequiresSasl;
        }
    }

    private static async Task<BrokerProbeResult> ProbeTlsAsync(string host, NetworkStream stream, CancellationToken limit)
    {
        var hasCertificate = false;
        // Any certificate is accepted, because no data is sent after the handshake.
        await using var tls = new SslStream(stream, leaveInnerStreamOpen: true, (_, _, _, _) => hasCertificate = true);
        try
        {
            await tls.AuthenticateAsClientAsync(new SslClientAuthenticationOptions { TargetHost = host }, limit).ConfigureAwait(false);
            return BrokerProbeResult.RequiresTls;
        }
        catch (AuthenticationException refused)
        {
            // A certificate or an inner exception shows that the server uses TLS but rejected the handshake. Otherwise it uses another protocol.
            return hasCertificate || refused.InnerException is not null ? BrokerProbeResult.RequiresTls : BrokerProbeResult.Other;
        }
        catch (IOException) when (hasCertificate)
        {
            return BrokerProbeResult.RequiresTls;
        }
    }

    /// <summary>Builds a length-prefixed Kafka request.</summary>
    internal static byte[] BuildRequest(short api, short version, int correlationId, ReadOnlySpan<byte> body)
    {
        var client = "analytics-check"u8;
        var request = new byte[4 + 2 + 2 + 4 + 2 + client.Length + body.Length];
        BinaryPrimitives.WriteInt32BigEndian(request, request.Length - 4);
        BinaryPrimitives.WriteInt16BigEndian(request.AsSpan(4), api);
        BinaryPrimitives.WriteInt16BigEndian(request.AsSpan(6), version);
        BinaryPrimitives.WriteInt32BigEndian(request.AsSpan(8), correlationId);
        BinaryPrimitives.WriteInt16BigEndian(request.AsSpan(12), (short)client.Length);
        client.CopyTo(request.AsSpan(14));
        body.CopyTo(request.AsSpan(14 + client.Length));
        return request;
    }

    // A response starts with its length and the correlation id. A TLS listener responds with a TLS alert instead.
    private static async Task<BrokerProbeResult> ReadResponseAsync(Stream stream, int correlationId, CancellationToken limit)
    {
        var head = new byte[8];
        var read = await stream.ReadAtLeastAsync(head, head.Length, throwOnEndOfStream: false, limit).ConfigureAwait(false);
        if (read == 0) return BrokerProbeResult.Silent;
        if (head is [TlsAlert, TlsVersion, ..]) return BrokerProbeResult.RequiresTls;
        var length = BinaryPrimitives.ReadInt32BigEndian(head);
        if (read < head.Length || length is < 4 or > ResponseBytesMax || BinaryPrimitives.ReadInt32BigEndian(head.AsSpan(4)) != correlationId)
            return BrokerProbeResult.Other;
        var rest = new byte[length - 4];
        return await stream.ReadAtLeastAsync(rest, rest.Length, throwOnEndOfStream: false, limit).ConfigureAwait(false) == rest.Length
            ? BrokerProbeResult.Open
            : BrokerProbeResult.Other;
    }
}
