using Analytics.Actors.Node.Membership;
using Analytics.Actors.Node.Membership.Joining;
using Analytics.Actors.Node.Membership.Peers;

namespace Analytics.Actors.Tests.Node.Membership.Joining;

/// <summary>Lets nodes join at the same time on random networks, with their probes ending in random order.</summary>
public class JoinRuleProperties
{
    private const int StepsMax = 3_000;

    [Fact]
    [Trait("Size", "Scaled")]
    public Task All_members_reach_each_other_and_no_node_stays_out_without_a_reason() => Task.Run(async () =>
    {
        for (var run = 0; run < TestSeed.Scaled(60); run++) await RunAsync(TestSeed.Random(run), run);
    });

    private static async Task RunAsync(Random random, int run)
    {
        var cluster = new Registrars();
        var names = Enumerable.Range(0, random.Next(2, 6)).Select(number => $"node-{number}").ToList();
        var cuts = (from first in names from second in names where string.CompareOrdinal(first, second) < 0 select (first, second))
            .Where(_ => random.Next(3) == 0).ToHashSet();
        bool Reaches(string from, string to) => !cuts.Contains((from, to)) && !cuts.Contains((to, from));

        // Completing a step runs its node synchronously up to the next step, so the order is that of the seed.
        List<TaskCompletionSource> steps = [];
        Task StepAsync()
        {
            steps.Add(new TaskCompletionSource());
            return steps[^1].Task;
        }

        List<string> members = [];
        async Task JoinAsync(ClusterRegistrar node)
        {
            var check = new PeerCheck(node, async (peer, _) =>
            {
                await StepAsync();
                return Reaches(node.Node, peer.Address) ? PortStatus.Open : new PortStatus(PortState.Silent, "");
            });
            do
            {
                await StepAsync();
                await node.RefreshAsync(default);
            }
            while (await check.FindObstacleAsync(default) is not null);
            members.Add(node.Node);
            await StepAsync();
            node.Member = node.Member with { Cluster = "cluster" };
            await node.RefreshAsync(default);
        }

        var joins = names.ConvertAll(name => JoinAsync(cluster.Add(name)));
        for (var count = 0; count < StepsMax && steps.Count > 0; count++)
        {
            var next = steps[random.Next(steps.Count)];
            steps.Remove(next);
            next.SetResult();
        }

        await Task.WhenAll(joins.Where(join => join.IsCompleted));
        var state = $"run {run}: members {string.Join(", ", members)}; cuts {string.Join(", ", cuts)}";
        members.Where(member => members.Exists(other => !Reaches(member, other))).ShouldBeEmpty(state);
        names.Except(members).Where(node => members.TrueForAll(member => Reaches(node, member))).ShouldBeEmpty(state);
    }
}
