using System.Buffers.Text;
using System.Text;
using Analytics.Actors.Integration.Support;
using Analytics.Actors.Kafka;
using Analytics.Actors.Kafka.Authentication;
using Analytics.Actors.Tests;

namespace Analytics.Actors.Integration.Kafka;

/// <summary>Checks that clients authenticate to a real broker with a token from a file.</summary>
[Trait(Suite.Trait, Suite.Faults)]
public class TokenTests
{
    [RealKafkaFact]
    public async Task Clients_connect_once_the_file_holds_a_token()
    {
        await using var server = await KafkaServer.StartAsync(hasUsers: true, settings:
        [
            "listener.name.users.sasl.enabled.mechanisms=OAUTHBEARER",
            "listener.name.users.oauthbearer.sasl.jaas.config="
                + "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required unsecuredLoginStringClaim_sub=\"admin\";",
        ]);
        var file = Path.GetTempFileName();
        try
        {
            var tokens = new BrokerTokens(new TokenSource([], file), TimeProvider.System);
            var options = new KafkaClientOptions
            {
                BootstrapServers = server.UsersBootstrap,
                Common = new Dictionary<string, string> { ["security.protocol"] = "SASL_PLAINTEXT" },
                Tokens = tokens,
            };
            using var admin = new TopicAdmin(options, timeout: TimeSpan.FromSeconds(60));
            tokens.Problem.ShouldNotBeNull().ShouldContain("kafka.token.file");

            var claims = $$"""{"sub":"admin","exp":{{DateTimeOffset.UtcNow.AddHours(1).ToUnixTimeSeconds()}}}""";
            await File.WriteAllTextAsync(file, $"{Base64Url.EncodeToString("""{"alg":"none"}"""u8)}.{Base64Url.EncodeToString(Encoding.UTF8.GetBytes(claims))}.");
            await admin.EnsureInternalTopicAsync("tokens", 1);
            using var producer = new PartitionProducer(options);
            var sent = new TaskCompletionSource<SendOutcome>();
            producer.Send(new Core.TopicPartition("tokens", 0), null, new byte[1], [], DateTimeOffset.UtcNow.ToUnixTimeMilliseconds(), sent.SetResult);
            (await sent.Task.EventuallyAsync()).Result.ShouldBe(SendResult.Sent);
            (await admin.QueryOffsetsAsync(new Core.TopicPartition("tokens", 0))).High.ShouldBe(1);
        }
        finally
        {
            File.Delete(file);
        }
    }
}
