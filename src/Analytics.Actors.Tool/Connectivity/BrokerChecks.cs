using System.Net.Sockets;
using Analytics.Actors.Kafka;
using Analytics.Actors.Node.Membership;

namespace Analytics.Actors.Tool.Connectivity;

/// <summary>Checks the bootstrap servers with the node's credentials, and then the address that each broker advertises.</summary>
internal static class BrokerChecks
{
    private const string Bootstrap = "brokers";

    public static async Task<List<CheckLine>> RunAsync(KafkaClientOptions kafka, CancellationToken cancellation)
    {
        IReadOnlyList<AdvertisedBroker> brokers;
        try
        {
            brokers = await Task.Run(() => AdvertisedBrokers.Read(kafka, MachineCheck.ConnectLimit), cancellation).ConfigureAwait(false);
        }
        catch (Exception failure) when (failure is BrokerUnavailableException or InvalidOperationException or ArgumentException)
        {
            var cause = await DiagnoseAsync(kafka, cancellation).ConfigureAwait(false) ?? $"Cannot use Kafka at {kafka.BootstrapServers}: {failure.Message}";
            return [CheckLine.Failed(Bootstrap, $"{cause.TrimEnd('.')}. Check kafka.bootstrapServers, the options in kafka.common and the firewall.")];
        }

        var advertised = await Task.WhenAll(brokers.OrderBy(broker => broker.Id).Select(broker => CheckAsync(broker, cancellation))).ConfigureAwait(false);
        return [CheckLine.Ok(Bootstrap, $"Kafka at {kafka.BootstrapServers} has {brokers.Count} {(brokers.Count == 1 ? "broker" : "brokers")}."), .. advertised];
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
