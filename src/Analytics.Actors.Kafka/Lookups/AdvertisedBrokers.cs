using System.Collections.Concurrent;
using System.Globalization;
using System.Text.RegularExpressions;
using Confluent.Kafka;

namespace Analytics.Actors.Kafka.Lookups;

/// <summary>A broker, and the address that it advertises to clients.</summary>
internal sealed record AdvertisedBroker(int Id, string Host, int Port);

/// <summary>Asks the bootstrap servers for the brokers of their cluster, with the node's credentials. It creates nothing.</summary>
internal static partial class AdvertisedBrokers
{
    /// <returns>The brokers that any server has named, and the client's last error if the request has failed.</returns>
    public static (IReadOnlyList<AdvertisedBroker> Brokers, string? Error) Read(KafkaClientOptions options, TimeSpan limit)
    {
        var lastError = "no broker has responded";
        var logger = new ClientLogger("check", entry => lastError = entry.Level >= ClientLogLevel.Warning ? entry.Message : lastError);
        var configuration = options.ForAdmin();
        // After its first response, librdkafka uses only the advertised addresses. If they are wrong, the request fails, and only the log has them.
        ConcurrentDictionary<int, AdvertisedBroker> logged = [];
        logger.Inspect(configuration, line =>
        {
            if (Parse(line) is { } broker) logged[broker.Id] = broker;
        });
        using var admin = ClientConversions.NewAdmin(configuration, options.Tokens, logger);
        try
        {
            return ([.. admin.GetMetadata(limit).Brokers.Select(broker => new AdvertisedBroker(broker.BrokerId, broker.Host, broker.Port))], null);
        }
        catch (KafkaException)
        {
            return ([.. logged.Values], lastError);
        }
    }

    private static AdvertisedBroker? Parse(string line) => BrokerLine().Match(line) is { Success: true } found
        ? new AdvertisedBroker(Number(found.Groups["id"]), found.Groups["host"].Value, Number(found.Groups["port"])) : null;

    private static int Number(Group digits) => int.Parse(digits.ValueSpan, CultureInfo.InvariantCulture);

    [GeneratedRegex(@"Broker #\d+/\d+: (?<host>\S+):(?<port>[0-9]{1,5}) NodeId (?<id>[0-9]{1,9})$")]
    private static partial Regex BrokerLine();
}
