using System.Text;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Tests.Charging.Ocpp;

namespace Analytics.Actors.Tests.Storage;

// The release received three days of one charger with two guns, including two silences, a fault, a rejected card and a session. At the
// end, gun 1 waits with a blocked card, and gun 2 charges.
public sealed partial class ReleasedStoreTests
{
    private const string FifthStopped = "9f47ebef-stopped.db.gz";
    private const long FifthEndMs = 1_798_526_760_000;

    [Fact]
    public void Stored_timelines_and_attempts_continue()
    {
        using var released = new ReleasedStore(FifthStopped, server);
        var before = WindowState.Parser.ParseFrom(WindowRow(released.Contents()["entity"], "CP1", "AV")).Availability.Guns;
        var node = Start(released, PipelineOf(released));
        var minute = (node.NowMs - OcppFrames.OriginMs) / 60_000.0;

        string[] frames = [OcppFrames.Stop(minute, 2, 4_000), OcppFrames.Status(minute, 1, "Available"), OcppFrames.Status(minute, 2, "Available")];
        foreach (var frame in frames)
            node.Append(new TopicPartition("ocpp-frames", 0), "CP1"u8.ToArray(), Encoding.UTF8.GetBytes(frame.Replace('\'', '"')), null, node.NowMs);
        node.Advance(600_000);

        node.DeadLetters.ShouldBeEmpty();
        var windows = node.TakeOverAll().SelectMany(shard => shard.Entities).Where(row => row.Key is [.., '\u001f', 'A', _])
            .ToDictionary(row => row.Key[^2..], row => WindowState.Parser.ParseFrom(row.State));
        before.Select(gun => gun.Intervals.Count).ShouldBe([10, 6]);
        foreach (var (old, gun) in before.Zip(windows["AV"].Availability.Guns))
        {
            gun.Intervals.SkipLast(1).ShouldBe(old.Intervals);
            gun.Intervals[^1].State.ShouldBe(Availability.Available);
            gun.Basis.OfflineAfterMs.ShouldBe(66 * 60_000);
        }

        var attempts = windows["AT"].Attempts;
        attempts.Recent.Select(attempt => $"{attempt.Gun} {attempt.Failure} {(attempt.StartMs - FifthEndMs) / 1_000}")
            .ShouldBe(["0 NotAuthorized -9000", "1 None -7260", "1 NotAuthorized -1800", "2 None -600"]);
        attempts.Guns.Sum(gun => gun.Attempts.Sum()).ShouldBe(4);
        node.Close();
    }
}
