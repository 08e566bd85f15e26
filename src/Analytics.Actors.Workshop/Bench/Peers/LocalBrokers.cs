using System.ComponentModel;
using System.Diagnostics;
using System.Net;
using System.Text.RegularExpressions;
using Analytics.Actors.Kafka;
using Analytics.Actors.Tool.Terminal;

namespace Analytics.Actors.Workshop.Bench.Peers;

/// <summary>The processes of brokers that run on this machine.</summary>
internal sealed partial class LocalBrokers(IReadOnlyList<string> processIds)
{
    public double ProcessorSeconds() => processIds.Sum(id => BenchProcess.ProcessorSecondsOf($"/proc/{id}"));

    /// <summary>Returns null unless every broker is a Java process with a loopback address that this user can see.</summary>
    public static async Task<LocalBrokers?> FindAsync(KafkaClientOptions kafka, CancellationToken cancellation)
    {
        using var admin = new Confluent.Kafka.AdminClientBuilder(kafka.ForAdmin()).Build();
        HashSet<string> ids = [];
        foreach (var broker in admin.GetMetadata(TimeSpan.FromSeconds(60)).Brokers)
        {
            var isLocal = broker.Host == "localhost" || (IPAddress.TryParse(broker.Host, out var address) && IPAddress.IsLoopback(address));
            if (!isLocal || JavaProcess().Match(await ListenersAsync(broker.Port, cancellation).ConfigureAwait(false)) is not { Success: true } found)
                return null;
            ids.Add(found.Groups[1].Value);
        }

        return new LocalBrokers([.. ids]);
    }

    private static async Task<string> ListenersAsync(int port, CancellationToken cancellation)
    {
        try
        {
            using var process = Process.Start(SelfLauncher.At("ss", ["-Hltnp", $"sport = :{port}"]))!;
            return await process.StandardOutput.ReadToEndAsync(cancellation).ConfigureAwait(false);
        }
        catch (Win32Exception)
        {
            return "";
        }
    }

    // The listener of a broker in a container is a proxy, whose CPU time is not the broker's.
    [GeneratedRegex("\"java\",pid=([0-9]+)")]
    private static partial Regex JavaProcess();
}
