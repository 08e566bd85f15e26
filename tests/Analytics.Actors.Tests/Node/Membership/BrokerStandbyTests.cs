using Analytics.Actors.Node.Membership;

namespace Analytics.Actors.Tests.Node.Membership;

/// <summary>Checks how long a node stays out after it has lost the brokers.</summary>
public class BrokerStandbyTests
{
    private readonly Registrars cluster = new();
    private readonly ClusterRegistrar node, other;
    private readonly BrokerStandby standby;
    private TimeSpan silence;

    public BrokerStandbyTests()
    {
        (node, other) = (cluster.Add("node"), cluster.Add("other"));
        other.Member = other.Member with { HasBrokers = true };
        standby = new BrokerStandby(node, () => silence, cluster.Time);
    }

    [Fact]
    public async Task A_node_that_loses_the_brokers_soon_after_each_return_stays_out_longer_each_time()
    {
        List<int> waits = [];
        for (var loss = 0; loss < 7; loss++) waits.Add(await LoseAndReturnAsync());
        waits.ShouldBe([0, 30, 60, 120, 240, 480, 480]);

        await cluster.RunAsync(60, other, node);
        (await LoseAndReturnAsync()).ShouldBe(0);
    }

    [Fact]
    public async Task A_node_returns_early_if_no_other_node_has_brokers()
    {
        await LoseAndReturnAsync();
        await LoseAsync();
        standby.TryReturn().ShouldBeFalse();
        await cluster.RunAsync(8, node);
        standby.TryReturn().ShouldBeTrue();
    }

    [Fact]
    public async Task A_node_keeps_its_shards_if_only_a_node_without_shards_has_brokers()
    {
        var api = cluster.Add("api", role: "api");
        api.Member = api.Member with { HasBrokers = true };
        silence = TimeSpan.FromMinutes(1);
        for (var check = 0; check < 3; check++)
        {
            await cluster.RunAsync(6, api, node);
            (await standby.MustLeaveAsync(default)).ShouldBeFalse();
        }
    }

    private async Task LoseAsync()
    {
        silence = TimeSpan.FromSeconds(11);
        await cluster.RunAsync(2, other, node);
        (await standby.MustLeaveAsync(default)).ShouldBeFalse();
        await cluster.RunAsync(6, other, node);
        (await standby.MustLeaveAsync(default)).ShouldBeTrue();
        silence = TimeSpan.Zero;
    }

    private async Task<int> LoseAndReturnAsync()
    {
        await LoseAsync();
        var seconds = 0;
        for (; seconds < 1_000 && !standby.TryReturn(); seconds += 2) await cluster.RunAsync(2, other, node);
        return seconds;
    }
}
