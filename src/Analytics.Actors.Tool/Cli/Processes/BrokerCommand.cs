using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Kafka.Embedded;
using Analytics.Actors.Node.Configuration;

namespace Analytics.Actors.Tool.Cli.Processes;

/// <summary>The <c>broker</c> command: runs the embedded Kafka broker as a standalone process.</summary>
internal static class BrokerCommand
{
    /// <summary>The port that the bundled node configuration uses.</summary>
    public const int DefaultPort = 9092;

    /// <summary>
    /// Returns standard input, or null if it is /dev/null (nohup, a service or a container). In that case, the end of the input must not stop the
    /// broker.
    /// </summary>
    public static TextReader? CommandInput() =>
        OperatingSystem.IsLinux() && File.ResolveLinkTarget("/proc/self/fd/0", returnFinalTarget: false)?.FullName == "/dev/null" ? null : Console.In;

    public static async Task<int> RunAsync(
        int brokers, int port, PipelineConfiguration pipeline, string group, int shards, int partitions, TextReader? input, TextWriter output,
        CancellationToken cancellation)
    {
        OptionRange.Require("--brokers", brokers, EmbeddedBroker.BrokersMax);
        OptionRange.Require("--shards", shards, 4_096);
        OptionRange.Require("--partitions", partitions, 4_096);
        if (port is < 0 or > 65_535) throw new BadArgumentsException($"--port {port}: The value must be between 0 and 65535.");
        using var broker = EmbeddedBroker.Start(brokers, Topics(pipeline, group, shards, partitions));
        await output.WriteLineAsync($"bootstrap: {broker.BootstrapServers}").ConfigureAwait(false);
        using var known = port == 0 ? null : BootstrapProxy.Open(port, broker.BootstrapServers);
        if (known is not null) await output.WriteLineAsync(DescribeAddress(known.Address, port)).ConfigureAwait(false);
        else if (port != 0) await output.WriteLineAsync($"Port {port} is in use. Set KAFKA_BOOTSTRAP_SERVERS to the addresses above.").ConfigureAwait(false);
        await output.FlushAsync(cancellation).ConfigureAwait(false);
        try
        {
            if (input is null) await Task.Delay(Timeout.Infinite, cancellation).ConfigureAwait(false);
            // The console reader blocks its caller's thread and ignores cancellation.
            while (await Task.Run(input!.ReadLine, cancellation).WaitAsync(cancellation).ConfigureAwait(false) is { } line)
            {
                if (string.IsNullOrWhiteSpace(line)) continue;
                EmbeddedBrokerCommands.Execute(broker, line, output);
                await output.FlushAsync(cancellation).ConfigureAwait(false);
            }
        }
        catch (OperationCanceledException)
        {
            // Ctrl-C or SIGTERM stops the broker and discards its data.
        }

        return CommandRoot.Done;
    }

    internal static string DescribeAddress(string address, int port) => port == DefaultPort
        ? $"Also listening on {address}, the default address for nodes and commands."
        : $"Also listening on {address}. To use it, set KAFKA_BOOTSTRAP_SERVERS={address}";

    private static Dictionary<string, int> Topics(PipelineConfiguration pipeline, string group, int shards, int partitions)
    {
        var topics = new Dictionary<string, int>(StringComparer.Ordinal)
        {
            [$"{group}.dead-letters"] = partitions,
            [$"{group}.replays"] = partitions,
        };
        foreach (var topic in pipeline.KafkaTopics) topics.TryAdd(topic.Name, partitions);
        foreach (var module in pipeline.Modules.Values) topics.TryAdd(module.OutputTopic, partitions);
        return topics;
    }
}
