namespace Analytics.Actors.Kafka;

/// <summary>How serious a client's log entry is.</summary>
internal enum ClientLogLevel { Debug, Information, Warning, Error }

/// <summary>What a Kafka client of ours has to tell: its own events, and what librdkafka logs.</summary>
/// <param name="Client">Which client: sources, data, positions, producer, admin, broker.</param>
internal readonly record struct ClientLogEntry(ClientLogLevel Level, string Client, string Message)
{
    public override string ToString() => $"{Level} {Client}: {Message}";
}

/// <summary>Takes log entries, from any thread; must not block and must not throw.</summary>
internal delegate void ClientLog(ClientLogEntry entry);

/// <summary>
/// Passes entries on, and an entry that repeats (a broker that stays away is reported with every attempt to reach it)
/// only once in a while.
/// </summary>
internal sealed class ClientLogger(string client, ClientLog? log, TimeProvider? time = null)
{
    private const long RepeatAfterMs = 30_000;
    private const int RememberedMessagesMax = 256;
    private const string FailedInThread = "FAIL: [thrd:";
    private readonly TimeProvider time = time ?? TimeProvider.System;
    private readonly Dictionary<string, long> lastWritten = [];

    public string Client => client;

    public void Information(string message) => Write(ClientLogLevel.Information, message);
    public void Warning(string message) => Write(ClientLogLevel.Warning, message);
    public void Error(string message) => Write(ClientLogLevel.Error, message);

    public void Native(Confluent.Kafka.LogMessage message) => Native((int)message.Level, message.Facility, message.Message);

    /// <summary>librdkafka's levels are syslog's: 0 to 3 are errors, 4 a warning, 5 and 6 information, 7 debug.</summary>
    public void Native(int syslogLevel, string facility, string message)
    {
        var level = syslogLevel switch
        {
            <= 3 => ClientLogLevel.Error,
            4 => ClientLogLevel.Warning,
            <= 6 => ClientLogLevel.Information,
            _ => ClientLogLevel.Debug,
        };
        Write(level, $"{facility}: {message}");
    }

    private void Write(ClientLogLevel level, string message)
    {
        if (log is null) return;
        if (level >= ClientLogLevel.Warning)
        {
            var now = time.GetTimestamp();
            var told = WhatIsTold(message);
            lock (lastWritten)
            {
                if (lastWritten.TryGetValue(told, out var last) && time.GetElapsedTime(last, now).TotalMilliseconds < RepeatAfterMs) return;
                if (lastWritten.Count >= RememberedMessagesMax) lastWritten.Clear();
                lastWritten[told] = now;
            }
        }

        log(new ClientLogEntry(level, client, message));
    }

    // librdkafka tells of one failure in its log, with the thread, and as an error, without; each attempt has taken another time.
    private static string WhatIsTold(string message)
    {
        var begin = message.StartsWith(FailedInThread, StringComparison.Ordinal) ? message.IndexOf("]: ", StringComparison.Ordinal) + 3 : 0;
        var end = message.LastIndexOf(" (after ", StringComparison.Ordinal);
        return message[begin..(end > begin ? end : message.Length)];
    }
}
