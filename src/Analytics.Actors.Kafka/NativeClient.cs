using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using Analytics.Actors.Kafka.Connections;
using static Analytics.Actors.Kafka.KafkaNative;

namespace Analytics.Actors.Kafka;

/// <summary>Creates librdkafka clients directly, for features that Confluent.Kafka does not expose.</summary>
internal static unsafe class NativeClient
{
    private const int Producer = 0;
    private const int ConfigurationOk = 0;
    private const int TextBytes = 512;

    // Options with this prefix belong to Confluent.Kafka, and librdkafka does not know them.
    private const string ManagedPrefix = "dotnet.";

    /// <summary>Creates a client that logs to <paramref name="logger"/> instead of stderr.</summary>
    /// <param name="events">The event types for the client's main queue, as flags from rdkafka.h, or 0 for none.</param>
    public static IntPtr New(GCHandle logger, IEnumerable<KeyValuePair<string, string>> options, int events = 0)
    {
        var configuration = rd_kafka_conf_new();
        var text = stackalloc byte[TextBytes];
        foreach (var (key, value) in options)
        {
            if (key.StartsWith(ManagedPrefix, StringComparison.Ordinal)) continue;
            if (rd_kafka_conf_set(configuration, key, value, text, TextBytes) == ConfigurationOk) continue;
            rd_kafka_conf_destroy(configuration);
            throw new InvalidOperationException($"librdkafka rejects the option {key}={value}: {Text((IntPtr)text)}");
        }

        rd_kafka_conf_set_opaque(configuration, GCHandle.ToIntPtr(logger));
        rd_kafka_conf_set_log_cb(configuration, &OnLog);
        BrokerSockets.Configure(configuration);
        if (events != 0) rd_kafka_conf_set_events(configuration, events);
        var client = rd_kafka_new(Producer, configuration, text, TextBytes);
        if (client != IntPtr.Zero) return client;
        rd_kafka_conf_destroy(configuration);
        throw new InvalidOperationException($"Cannot start the Kafka client: {Text((IntPtr)text)}");
    }

    public static string Text(IntPtr utf8) => Marshal.PtrToStringUTF8(utf8) ?? "";

    /// <summary>Makes the client fetch the metadata of all visible topics.</summary>
    /// <returns>The topic names, and the error text if the request failed.</returns>
    public static (IReadOnlyList<string> Topics, string Reason) FetchMetadata(IntPtr client, TimeSpan limit)
    {
        var error = rd_kafka_metadata(client, 1, IntPtr.Zero, out var metadata, (int)limit.TotalMilliseconds);
        if (error != 0) return ([], ErrorText(error));
        List<string> topics = new(metadata->TopicCount);
        foreach (ref readonly var topic in new ReadOnlySpan<ClusterTopic>(metadata->Topics, metadata->TopicCount))
        {
            if (topic.Error == 0) topics.Add(Text(topic.Name));
        }

        rd_kafka_metadata_destroy(metadata);
        return (topics, "");
    }

    public static string ErrorText(int error) => Text(rd_kafka_err2str(error));

    // This callback runs on librdkafka's threads. The client's opaque pointer holds the logger.
    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static void OnLog(IntPtr client, int level, IntPtr facility, IntPtr message)
    {
        try
        {
            if (client == IntPtr.Zero) return;
            var opaque = rd_kafka_opaque(client);
            if (opaque == IntPtr.Zero || GCHandle.FromIntPtr(opaque).Target is not ClientLogger logger) return;
            var text = Text(message);
            // librdkafka warns for every gapless producer that this option is experimental.
            if (text.Contains("enable.gapless.guarantee", StringComparison.Ordinal)) return;
            logger.Native(level, Text(facility), text);
        }
        catch
        {
            // An exception must not propagate into native code, and a failure of the log sink cannot be logged.
        }
    }
}
