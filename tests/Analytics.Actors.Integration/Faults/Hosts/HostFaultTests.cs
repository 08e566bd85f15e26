using Analytics.Actors.Integration.Support;

namespace Analytics.Actors.Integration.Faults.Hosts;

/// <summary>
/// Runs one case of each kind of fault that only separate machines have. No test asserts a duration. Instead, the timeouts that would also repair a fault
/// are longer than the test waits, or the log shows which rule has acted.
/// </summary>
[Trait(Suite.Trait, Suite.Faults)]
public class HostFaultTests(HostServers servers) : IClassFixture<HostServers>
{
    private const string Removal = "MemberRemoved: ", PatientClients = "kafka.common.socket.timeout.ms=300000";

    [HostsFact(needsKafka: true)]
    public Task Of_two_nodes_that_cannot_reach_each_other_one_stays_out_and_names_the_other() => CutAsync(2, 3, witness: 1);

    [HostsFact(needsKafka: true)]
    public Task One_removal_settles_a_cut_between_the_oldest_node_and_another() => CutAsync(1, 2, witness: 3);

    private async Task CutAsync(int one, int other, int witness)
    {
        await using var run = new HostRun(servers) { ToleratesPauses = false };
        await run.StartAsync(3);
        run.Cut($"node-{one}", $"node-{other}");

        await run.ReportsAsync(run[witness], ":8002: the connection timed out after 3 s. Open this port");
        await Wait.UntilAsync(async () => await RunsShardsAsync(one) != await RunsShardsAsync(other), HostRun.Limit, run.Cluster.State);
        await run.WorksAsync(run[witness], await RunsShardsAsync(one) ? run[one] : run[other]);
        run.Logged(Removal).ShouldBe(1);

        run.Network.AllowPackets($"node-{one}", $"node-{other}");
        run.Network.AllowPackets($"node-{other}", $"node-{one}");
        await run.WorksAsync(run[1], run[2], run[3]);
        await run.VerifyAsync();

        async Task<bool> RunsShardsAsync(int node) => (await run[node].RunningShardsAsync()).Count > 0;
    }

    [HostsFact(needsKafka: true)]
    public async Task A_machine_behind_a_path_that_drops_large_packets_fails_its_check_and_stays_out()
    {
        await using var run = new HostRun(servers);
        await run.StartAsync(1);
        run.Network.DropLargePackets("node-1", "node-2", 1_400);

        var (exitCode, output) = await run.Cluster.RunAsync("node-2", ["config", "check", "--connect"]);
        output.ShouldMatch("failed +port node-1 +Cannot connect to node-1 at .*Check the MTU");
        exitCode.ShouldBe(1);
        run.StartNode(2);
        await run.ReportsAsync(run[1], "Check the MTU");
        await run.WorksAsync(run[1]);

        run.Network.RemoveFilters();
        await run.WorksAsync(run[1], run[2]);
        run.Logged(Removal).ShouldBe(0);
        await run.VerifyAsync();
    }

    [HostsFact(needsKafka: true)]
    public async Task A_check_names_the_advertised_address_of_a_broker_that_the_machine_cannot_reach()
    {
        await using var run = new HostRun(servers);
        await run.StartAsync(1);
        var healthy = await run.Cluster.RunAsync("node-2", ["config", "check", "--connect"]);
        healthy.ExitCode.ShouldBe(0, healthy.Output);

        // The bootstrap address works, but the broker's name points to a host that drops all packets.
        run.Network.SetName(HostRun.Broker, run.Network.Address(HostRun.Spare));
        run.Cut("node-2", HostRun.Spare);
        var (exitCode, output) = await run.Cluster.RunAsync(
            "node-2", ["config", "check", "--connect"], $"kafka.bootstrapServers={run.Network.Address(HostRun.Broker)}:9092");
        output.ShouldMatch($"failed +broker 1 +Cannot connect to the advertised address {HostRun.BrokerAddress}: .*advertised.listeners");
        exitCode.ShouldBe(1);
    }

    [HostsFact(needsKafka: true)]
    public async Task A_clone_waits_for_its_original_and_a_killed_node_is_replaced_and_returns_at_once()
    {
        await using var run = new HostRun(servers);
        await run.StartAsync(2);
        var clone = run.StartNode(3, "nodeId=node-2");
        await run.ReportsAsync(run[1], $"node-2: Another process on {run.Network.Address("node-3")} has the same nodeId");
        await run.WorksAsync(run[1], run[2]);
        await clone.EndAsync(Signal.Kill);
        run.Logged("NodeDismissed").ShouldBe(0);

        await run[2].EndAsync(Signal.Kill);
        await run[1].Process.LineAsync(line => line.Contains("MemberEnded: Node node-2", StringComparison.Ordinal), HostRun.Limit);
        run.StartNode(2);
        await run.WorksAsync(run[1], run[2]);
        run[2].Logged("NodeWaits").ShouldBe(0);
        await run.VerifyAsync();
    }

    [HostsFact(needsKafka: true)]
    public async Task Nodes_work_with_IPv6_and_unknown_host_names_and_report_a_closed_API_port()
    {
        await using var run = new HostRun(servers) { UsesIPv6 = true, SettingsOf = NodeSettings };
        await run.StartAsync(2);
        (await run[1].GetAsync("api/v1/nodes")).ToString()!.ShouldContain($"@[{run.Network.IPv6Address("node-1")}]:8002");
        await run.ReportsAsync(run[1], "8 of 8 running");

        run.Network.DropPort("node-2", 8000);
        await run.ReportsAsync(run[1], "node-2: Cannot reach the API of node-2 at http://node-2.invalid:8000");
        run.Network.RemoveFilters();
        await run.WorksAsync(run[1], run[2]);
        run.Logged(Removal).ShouldBe(0);
        await run.VerifyAsync();

        // The first node determines its own address. The second one advertises its API under a name that no host knows.
        static string[] NodeSettings(string node) => node == "node-1" ? [] : ["advertise=node-2.invalid", "cluster.host=198.18.6.2"];
    }

    [HostsFact(needsKafka: true)]
    public Task Consumers_and_the_producer_follow_a_broker_to_its_new_address() => MoveBrokerAsync(isExactlyOnce: false);

    [HostsFact(needsKafka: true)]
    public Task The_transactional_producer_follows_a_broker_to_its_new_address() => MoveBrokerAsync(isExactlyOnce: true);

    [HostsFact(needsKafka: true)]
    public async Task The_store_and_the_history_follow_a_failover_of_the_database()
    {
        await using var run = new HostRun(servers);
        await run.StartAsync(2);
        await run.KeepsHistoryAsync();
        await run.MoveAsync(HostRun.Database);

        await run.WorksAsync(run[1], run[2]);
        await run.KeepsHistoryAsync();
        run.Logged("has acknowledged no packet").ShouldBeGreaterThan(0);
        run.Logged(Removal).ShouldBe(0);
        await run.VerifyAsync();
    }

    [HostsFact(needsKafka: true)]
    public async Task All_clients_connect_again_after_a_firewall_has_forgotten_their_connections()
    {
        await using var run = new HostRun(servers) { SettingsOf = _ => [PatientClients] };
        await run.StartAsync(2);
        await run.KeepsHistoryAsync();
        run.Network.ForgetConnections(HostRun.Broker, HostRun.Database);

        await run.WorksAsync(run[1], run[2]);
        await run.KeepsHistoryAsync();
        run.Logged("has acknowledged no packet").ShouldBeGreaterThan(0);
        run.Logged(Removal).ShouldBe(0);
        await run.VerifyAsync();
    }

    [HostsFact(needsKafka: true)]
    public async Task Steps_of_the_databases_clock_remove_no_node_and_do_not_block_a_restart_of_the_cluster()
    {
        await using var run = new HostRun(servers);
        await run.StartAsync(2);
        run.StepDatabaseClock(3_600);
        await run.ReportsAsync(run[1], "s behind the database's clock");
        await run.WorksAsync(run[1], run[2]);
        run.Logged(Removal).ShouldBe(0);

        // The row of the node that does not return has a heartbeat in the future.
        run[1].Process.Send(Signal.Kill);
        await run[2].EndAsync(Signal.Kill);
        run.StepDatabaseClock(-3_600);
        await run.WorksAsync(run.StartNode(1));
        await run.ReportsAsync(run[1], "s ahead of the database's clock");
        await run.VerifyAsync();
    }

    private async Task MoveBrokerAsync(bool isExactlyOnce)
    {
        string[] settings = isExactlyOnce ? [PatientClients, "kafka.exactlyOnce=true"] : [PatientClients];
        await using var run = new HostRun(servers) { SettingsOf = _ => settings };
        await run.StartAsync(2);
        await run.MoveAsync(HostRun.Broker);

        await run.WorksAsync(run[1], run[2]);
        run.Logged(Removal).ShouldBe(0);
        var verdict = await run.VerifyAsync();
        if (isExactlyOnce) verdict.Repeats.ShouldBe(0);
    }
}
