namespace Analytics.Actors.Kafka;

/// <summary>The severity of a Kafka client's log entry.</summary>
internal enum ClientLogLevel { Debug, Information, Warning, Error }

/// <summary>A log entry from a Kafka client wrapper or from librdkafka.</summary>
/// <param name="Client">The client's role: sources, data, positions, producer, admin or broker.</param>
internal readonly record struct ClientLogEntry(ClientLogLevel Level, string Client, string Message)
{
    public override string ToString() => $"{Level} {Client}: {Message}";
}

/// <summary>Receives log entries on any thread. It must not block or throw.</summary>
internal delegate void ClientLog(ClientLogEntry entry);

/// <summary>
/// Forwards a client's log entries and rate-limits repeated warnings and errors. librdkafka reports an unreachable broker on every connection
/// attempt.
/// </summary>
internal sealed class ClientLogger(string client, ClientLog? log, TimeProvider? time = null)
{
    private const long RepeatAfterMs = 30_000;
    private const int RememberedMessagesMax = 256;
    private const string FailedInThread = "FAIL: [thrd:";
    private readonly TimeProvider time = time ?? TimeProvider.System;
    private readonly Dictionary<string, long> lastWritten = [];
    private Action<string>? inspectors;
    private bool hidesDebug;

    public string Client => client;

    public void Information(string message) => Write(ClientLogLevel.Information, message);
    public void Warning(string message) => Write(ClientLogLevel.Warning, message);
    public void Error(string message) => Write(ClientLogLevel.Error, message);

    /// <summary>
    /// Passes the text of librdkafka's messages to an inspector, including its debug log of metadata. Debug messages are logged only if
    /// the configuration had already enabled them. Call this before the client is created.
    /// </summary>
    public void Inspect(Dictionary<string, string> configuration, Action<string> inspector)
    {
        if (inspectors is null)
        {
            hidesDebug = configuration.GetValueOrDefault("debug", "").Length == 0;
            configuration["debug"] = hidesDebug ? "metadata" : $"{configuration["debug"]},metadata";
        }

        inspectors += inspector;
    }

    public void Native(Confluent.Kafka.LogMessage message) => Native((int)message.Level, message.Facility, message.Message);

    /// <summary>Logs a librdkafka message. Its levels follow syslog: 0 to 3 are errors, 4 is a warning, 5 and 6 are information, and 7 is debug.</summary>
    public void Native(int syslogLevel, string facility, string message)
    {
        var level = syslogLevel switch
        {
            <= 3 => ClientLogLevel.Error,
            4 => ClientLogLevel.Warning,
            <= 6 => ClientLogLevel.Information,
            _ => ClientLogLevel.Debug,
        };
        inspectors?.Invoke(message);
        var isHidden = level == ClientLogLevel.Debug && hidesDebug;
        if (!isHidden) Write(level, $"{facility}: {message}");
    }

    private void Write(ClientLogLevel level, string message)
    {
        if (log is null) return;
        if (level >= ClientLogLevel.Warning)
        {
            var now = time.GetTimestamp();
            var key = DedupKeyOf(message);
            lock (lastWritten)
            {
                if (lastWritten.TryGetValue(key, out var last) && time.GetElapsedTime(last, now).TotalMilliseconds < RepeatAfterMs) return;
                if (lastWritten.Count >= RememberedMessagesMax) lastWritten.Clear();
                lastWritten[key] = now;
            }
        }

        log(new ClientLogEntry(level, client, message));
    }

    // librdkafka reports one failure twice: in its log with the thread name, and as an error without it. The duration differs for each attempt.
    private static string DedupKeyOf(string message)
    {
        var begin = message.StartsWith(FailedInThread, StringComparison.Ordinal) ? message.IndexOf("]: ", StringComparison.Ordinal) + 3 : 0;
        var end = message.LastIndexOf(" (after ", StringComparison.Ordinal);
        return message[begin..(end > begin ? end : message.Length)];
    }
}
