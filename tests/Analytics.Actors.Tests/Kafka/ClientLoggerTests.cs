using Analytics.Actors.Kafka;

namespace Analytics.Actors.Tests.Kafka;

/// <summary>Tests what is logged while a broker stays unavailable.</summary>
public sealed class ClientLoggerTests
{
    private readonly FakeTimeProvider time = new();
    private readonly List<ClientLogEntry> written = [];
    private readonly ClientLogger logger;

    public ClientLoggerTests() => logger = new("sources", written.Add, time);

    private static string Refused(int ms, string broker = "127.0.0.1:9092/1", string more = "") =>
        $"{broker}: Connect to ipv4#127.0.0.1:9092 failed: Connection refused (after {ms}ms in state CONNECT{more})";

    [Fact]
    public void A_repeated_failure_is_logged_periodically_regardless_of_the_duration_of_each_attempt()
    {
        for (var second = 0; second < 60; second++)
        {
            logger.Native(3, "FAIL", $"[thrd:127.0.0.1:9092/1]: {Refused(second, more: second % 2 == 0 ? "" : ", 1 identical error(s) suppressed")}");
            logger.Warning(Refused(second));
            time.Advance(TimeSpan.FromSeconds(1));
        }

        written.Select(entry => (entry.Level, entry.Message)).ShouldBe(
            [(ClientLogLevel.Error, $"FAIL: [thrd:127.0.0.1:9092/1]: {Refused(0)}"), (ClientLogLevel.Error, $"FAIL: [thrd:127.0.0.1:9092/1]: {Refused(30)}")]);
    }

    [Fact]
    public void Other_brokers_other_failures_and_informational_messages_are_logged_immediately()
    {
        string[] messages =
            [Refused(1), Refused(1, "127.0.0.1:9094/2"), "127.0.0.1:9092/1: Disconnected (after 9ms in state UP)", "FAIL: [thrd:", " (after ", ""];
        foreach (var message in messages) logger.Warning(message);
        logger.Information("joined");
        logger.Information("joined");
        written.Select(entry => entry.Message).ShouldBe([.. messages, "joined", "joined"]);
    }
}
