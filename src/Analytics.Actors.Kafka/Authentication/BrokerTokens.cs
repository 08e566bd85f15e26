using System.Runtime.InteropServices;
using Confluent.Kafka;

namespace Analytics.Actors.Kafka.Authentication;

/// <summary>
/// Keeps the SASL OAUTHBEARER token of all Kafka clients fresh. It pushes each token to the clients, because librdkafka runs its refresh
/// callback only while a client is polled, and several clients here only make metadata requests.
/// </summary>
internal sealed class BrokerTokens(TokenSource source, TimeProvider time)
{
    // librdkafka requires a principal and uses it only in log messages.
    private const string Principal = "analytics";

    private static readonly TimeSpan AssumedLifetime = TimeSpan.FromMinutes(15), RetryDelay = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan CommandIntervalMax = TimeSpan.FromMinutes(5), FileIntervalMax = TimeSpan.FromSeconds(30);

    private readonly Lock gate = new();
    private readonly List<(SafeHandle Client, ClientLogger Logger)> clients = [];
    private (string Value, DateTimeOffset ExpiresAt)? token;
    private ITimer? timer;

    /// <summary>Why the last attempt to get a token failed; null if it succeeded.</summary>
    public string? Problem { get; private set; }

    public void Attach(Handle client, ClientLogger logger) => Attach(KafkaNative.ClientOf(client), logger);

    /// <summary>Gives the client a token now, and every new token until the client is closed.</summary>
    public void Attach(SafeHandle client, ClientLogger logger)
    {
        lock (gate)
        {
            clients.Add((client, logger));
            if (timer is null) Refresh();
            else Push(client, logger);
        }
    }

    private void Refresh()
    {
        lock (gate)
        {
            timer?.Dispose();
            timer = null;
            clients.RemoveAll(client => client.Client.IsClosed);
            if (clients.Count == 0) return;
            var delay = Fetch();
            foreach (var (client, logger) in clients) Push(client, logger);
            timer = time.CreateTimer(_ => Refresh(), null, delay, Timeout.InfiniteTimeSpan);
        }
    }

    // Returns the time until the next attempt. After a failure, the clients keep the previous token until it expires.
    private TimeSpan Fetch()
    {
        try
        {
            var fresh = source.Read();
            var now = time.GetUtcNow();
            var expiresAt = fresh.ExpiresAt ?? now + AssumedLifetime;
            if (expiresAt <= now) throw new TokenException($"The token expired at {expiresAt:u}.");
            token = (fresh.Value, expiresAt);
            Problem = null;
            var longest = source.File is null ? CommandIntervalMax : FileIntervalMax;
            return TimeSpan.FromTicks(Math.Clamp(((expiresAt - now) / 2).Ticks, RetryDelay.Ticks, longest.Ticks));
        }
        catch (TokenException failure)
        {
            Problem = $"Cannot get a Kafka token from {source}; retrying. Cause: {failure.Message}";
            clients[0].Logger.Error(Problem);
            return RetryDelay;
        }
    }

    private unsafe void Push(SafeHandle client, ClientLogger logger)
    {
        const int ErrorBytes = 512;
        if (token is not var (value, expiresAt) || expiresAt <= time.GetUtcNow()) return;
        var error = stackalloc byte[ErrorBytes];
        try
        {
            if (KafkaNative.rd_kafka_oauthbearer_set_token(
                client, value, expiresAt.ToUnixTimeMilliseconds(), Principal, 0, 0, error, ErrorBytes) != 0)
                logger.Error($"The Kafka client rejects the token from {source}: {NativeClient.Text((IntPtr)error)}");
        }
        catch (ObjectDisposedException)
        {
            // The client was closed in the meantime.
        }
    }
}
