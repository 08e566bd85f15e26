using Analytics.Actors.Charging;
using Analytics.Actors.Charging.Metering;
using Analytics.Actors.Core.Protocol;
using static Analytics.Actors.Tests.Charging.Ocpp.OcppFrames;

namespace Analytics.Actors.Tests.Charging.Ocpp;

/// <summary>Timelines cache the activity and the due times of their guns. Timelines that have just been loaded derive them from the points.</summary>
public sealed class GunActivityTests
{
    private static readonly string[] Guns = ["1", "2"];

    private static readonly PointKind[] Kinds = [.. Enum.GetValues<PointKind>(), .. Enumerable.Repeat(PointKind.Reading, 10)];

    [Fact]
    public void The_cached_values_equal_those_of_loaded_timelines_after_every_change()
    {
        HashSet<(bool IsIdle, bool ExpectsReading, bool Waits)> seen = [];
        for (var run = 0; run < 20; run++)
        {
            var random = TestSeed.Random(run);
            var owner = new Owner();
            List<GunSegmentState> stored = [];
            var live = new GunTimelines(stored, owner);
            for (var minute = 0; minute < 1_500; minute += random.Next(30) == 0 ? 90 : random.Next(8))
            {
                owner.NowMs = Ms(minute);
                live.Expire(owner.NowMs, owner.NowMs, long.MinValue);
                live.Trim(Ms(minute - 300));
                Compare();
                var at = random.Next(6) == 0 ? minute - random.Next(30) : minute;
                var point = new GunPoint { Kind = Kinds[random.Next(Kinds.Length)], TimeMs = Ms(at), DelayMs = Ms(minute) - Ms(at) };
                if (point.Kind is PointKind.Start or PointKind.Reading or PointKind.Stop) point.Kwh = random.Next(20) == 0 ? 0 : 100 + (at / 8.0);
                if (point.Kind == PointKind.Reading) (point.Kw, point.IdHash) = (7.5, (uint)random.Next(2));
                live.Add(Guns[random.Next(Guns.Length)], point);
                live.Commit();
                Compare();
            }

            void Compare()
            {
                var loaded = new GunTimelines(stored.ConvertAll(segment => segment.Clone()), owner);
                var expected = Array.ConvertAll(
                    Guns, gun => loaded.Find(gun, long.MaxValue) is { } last ? GunActivity.Of(last.StateAt(long.MaxValue)) : GunActivity.None);
                var context = $"run {run} at {owner.NowMs}";
                Array.ConvertAll(Guns, live.ActivityOf).ShouldBe(expected, context);
                live.OverdueAfterMs.ShouldBe(expected.Min(gun => gun.OverdueAfterMs), context);
                live.DueMs.ShouldBe(loaded.DueMs, context);
                seen.Add((expected[0].IsIdle, expected[0].OverdueAfterMs < long.MaxValue, live.DueMs < long.MaxValue));
            }
        }

        seen.Count.ShouldBe(6);
    }

    private sealed class Owner : IGunOwner
    {
        public Reconciler Reconciler { get; } = new(new MeteringLimits(1_000, 5 * 3_600_000, 15 * 60_000));
        public long NowMs { get; set; }
        public long RecordMs => NowMs;

        public void Emit(string gun, in GridSample sample)
        {
        }

        public void Warn(ChargerWarning warning)
        {
        }

        public long WaitMsOf(string gun, EndedSession session) => session.IsComplete ? 0 : 5 * 60_000;

        public void Report(string gun, EndedSession session)
        {
        }
    }
}
