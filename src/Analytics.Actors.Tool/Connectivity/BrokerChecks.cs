using System.Net.Sockets;
using Analytics.Actors.Kafka;
using Analytics.Actors.Kafka.Lookups;
using Analytics.Actors.Node.Membership;

namespace Analytics.Actors.Tool.Connectivity;

/// <summary>Checks the bootstrap servers with the node's credentials, and then the address that each broker advertises.</summary>
internal static class BrokerChecks
{
    private const string Bootstrap = "brokers";
    private const string Remedy = "Check kafka.bootstrapServers, the options in kafka.common and the firewall.";

    public static async Task<List<CheckLine>> RunAsync(KafkaClientOptions kafka, CancellationToken cancellation)
    {
        var (brokers, error) = await Task.Run(() => Read(kafka), cancellation).ConfigureAwait(false);
        var advertised = await Task.WhenAll(brokers.OrderBy(broker => broker.Id).Select(broker => CheckAsync(broker, cancellation))).ConfigureAwait(false);
        var isExplained = advertised.Any(line => line.Result == CheckResult.Failed);
        var count = brokers.Count == 1 ? "1 broker" : $"{brokers.Count} brokers";
        if (error is null || isExplained) return [CheckLine.Ok(Bootstrap, $"Kafka at {kafka.BootstrapServers} has {count}."), .. advertised];

        var cause = await DiagnoseAsync(kafka, cancellation).ConfigureAwait(false) ?? $"Cannot use Kafka at {kafka.BootstrapServers}: {error}";
        return [CheckLine.Failed(Bootstrap, $"{cause.TrimEnd('.')}. {Remedy}"), .. advertised];
    }

    private static (IReadOnlyList<AdvertisedBroker> Brokers, string? Error) Read(KafkaClientOptions kafka)
    {
        try
        {
            return AdvertisedBrokers.Read(kafka, MachineCheck.ConnectLimit);
        }
        catch (Exception rejected) when (rejected is InvalidOperationException or ArgumentException)
        {
            // librdkafka rejects an option, such as a certificate file that is missing.
            return ([], rejected.Message);
        }
    }

    // librdkafka only hints at a missing TLS or SASL setting.
    private static async Task<string?> DiagnoseAsync(KafkaClientOptions kafka, CancellationToken cancellation)
    {
        var isPlaintext = kafka.Common.GetValueOrDefault("security.protocol", "plaintext").Equals("plaintext", StringComparison.OrdinalIgnoreCase);
        try
        {
            if (isPlaintext) await BrokerCheck.RequireOpenAsync(kafka.BootstrapServers, cancellation, "set security.protocol").ConfigureAwait(false);
            return null;
        }
        catch (BrokerUnavailableException unusable)
        {
            return unusable.Message;
        }
    }

    private static async Task<CheckLine> CheckAsync(AdvertisedBroker broker, CancellationToken cancellation)
    {
        var check = $"broker {broker.Id}";
        var address = $"{LocalAddress.InUrl(broker.Host)}:{broker.Port}";
        using var client = new TcpClient();
        var error = await MachineCheck.TryAsync(token => client.ConnectAsync(broker.Host, broker.Port, token).AsTask(), cancellation).ConfigureAwait(false);
        return error is null
            ? CheckLine.Ok(check, $"The advertised address {address} accepts connections.")
            : CheckLine.Failed(check, $"Cannot connect to the advertised address {address}: {error}. "
                + "Make this address reachable from this machine, or correct advertised.listeners on the broker.");
    }
}
