using static Analytics.Actors.Tests.Charging.Ocpp.OcppFrames;

namespace Analytics.Actors.Tests.Charging.Reliability;

/// <summary>Feeds messages that follow no protocol, with late and damaged ones among them.</summary>
public sealed class RandomMessageTests
{
    private static readonly string[] Statuses = ["Available", "Preparing", "Occupied", "Charging", "Finishing", "Reserved", "Faulted", "Unavailable", "?"];
    private static readonly string[] Values = ["null", "{}", "[1]", "-1", "1e300", "'x'", "{'status':7}", "{'status':'Invalid'}", "300", "1"];

    [Fact, Trait("Tier", "Gate")]
    [Trait("Size", "Scaled")]
    public void Restarts_change_nothing_and_the_views_stay_consistent()
    {
        for (var seed = 0; seed < TestSeed.Scaled(4); seed++) Check(seed);
    }

    private static void Check(int seed)
    {
        var (straight, restarted) = (Run(seed, restarts: false), Run(seed, restarts: true));

        straight.Node.DeadLetterReasons.ShouldNotContain("internal-error", $"seed {seed}");
        restarted.Attempts().ShouldBe(straight.Attempts(), $"seed {seed}");
        foreach (var gun in straight.Input("availability")["guns"]!.AsArray())
        {
            var intervals = gun!["intervals"]!.AsArray().Select(interval => (Start: (DateTimeOffset)interval!["start"]!, State: (string)interval["state"]!)).ToList();
            intervals.Zip(intervals.Skip(1)).ShouldAllBe(pair => pair.First.Start < pair.Second.Start && pair.First.State != pair.Second.State, $"seed {seed}");
            restarted.Timeline((string)gun["gunNo"]!).ShouldBe(straight.Timeline((string)gun["gunNo"]!), $"seed {seed}");
        }

        var attempts = straight.Input("attempts");
        attempts["guns"]!.AsArray().SelectMany(gun => gun!["attempts"]!.AsArray()).Sum(count => (int)count!).ShouldBe(attempts["recent"]!.AsArray().Count, $"seed {seed}");
    }

    private static FleetNode Run(int seed, bool restarts)
    {
        var (random, fleet, minute) = (TestSeed.Random(seed), new FleetNode(""", "offlineAfter": "2h" """), 0.0);
        for (var step = 0; step < 200; step++)
        {
            minute += random.Next(12) == 0 ? random.Next(600) : random.Next(300) / 60.0;
            fleet.At(minute, Frame(random, random.Next(8) == 0 ? minute - random.Next(200) : minute, step));
            if (restarts) fleet.Node.Restart();
        }

        return fleet.Until(minute + 200);
    }

    private static string Frame(Random random, double minute, int step)
    {
        var (gun, id, value) = (random.Next(1, 3), $"m{step / 3}", Values[random.Next(Values.Length)]);
        return random.Next(12) switch
        {
            0 => Start(minute, gun, 1_000 + 500 * step, id),
            1 => Result(random.Next(1, 4), id),
            2 => Stop(minute, random.Next(1, 4), 1_000 + 500 * step),
            3 => Meter(minute, gun, random.Next(1, 4), Wh(1_000 + 500 * step)),
            4 => Call("Authorize", $"'idTag':{value}", id),
            5 => Call("RemoteStartTransaction", $"'connectorId':{value}", id),
            6 => $"[3,'{id}',{{'idTagInfo':{value},'interval':{value},'status':{value}}}]",
            _ => Status(minute, random.Next(3), Statuses[random.Next(Statuses.Length)], random.Next(4) == 0 ? "OtherError" : "NoError"),
        };
    }
}
