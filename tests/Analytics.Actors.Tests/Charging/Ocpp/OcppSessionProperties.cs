using Analytics.Actors.Workshop.Replay;
using static System.FormattableString;
using static Analytics.Actors.Tests.Charging.Ocpp.OcppFrames;

namespace Analytics.Actors.Tests.Charging.Ocpp;

/// <summary>Sends sessions as shuffled and repeated frames, and compares the views with the sessions.</summary>
public sealed class OcppSessionProperties
{
    private enum Dialect { V16, V16WithoutResults, V2 }

    /// <summary>A session with constant power until <paramref name="FullAt"/>. Times are minutes.</summary>
    private sealed record Session(int Gun, double Start, double FullAt, double End, double Wh)
    {
        public double WhAt(double minute) => Wh * Math.Clamp((minute - Start) / (FullAt - Start), 0, 1);
    }

    [Fact]
    [Trait("Tier", "Gate")]
    public void Generated_sessions_give_the_same_views_in_any_order_with_repeats_and_restarts()
    {
        for (var round = 0; round < 90; round++)
        {
            var random = TestSeed.Random(round);
            List<Session> sessions = [];
            for (var gun = random.Next(1, 4); gun > 0; gun--)
            {
                for (int start = random.Next(100), end; start < 400; start = end + random.Next(3) * random.Next(60))
                {
                    end = start + random.Next(2, 150);
                    sessions.Add(new Session(gun, start, random.Next(start + 1, end + 1), end, random.Next(4) * random.Next(4000)));
                }
            }

            Check($"round {round}", sessions, (Dialect)(round % 3), random, batchMinutes: 600, sampleMinutes: 20, restarts: round % 2 == 0);
        }
    }

    [SharedDataFact, Trait("Tier", "Gate")]
    [Trait("Size", "Scaled")]
    public void The_published_sessions_of_every_station_give_the_energy_of_each_hour()
    {
        var sessionsMax = TestSeed.Scaled(5);
        var (directory, origin) = (SharedData.Path("data"), DateTime.UnixEpoch.AddMilliseconds(OriginMs));
        var boulder = MeasuredSession.Boulder(directory).GroupBy(session => session.Station).Select((all, index) => (all, (Dialect)(index % 3)));
        var epfl = MeasuredSession.Epfl(directory).GroupBy(session => session.Station).SelectMany(all => Enum.GetValues<Dialect>().Select(each => (all, each)));
        foreach (var (index, (station, dialect)) in epfl.Concat(boulder).Index())
        {
            List<Session> sessions = [];
            List<double> freeAt = [];
            foreach (var measured in station.Where(session => session.End > session.Start).OrderBy(session => session.Start).Take(sessionsMax))
            {
                var (start, end) = ((measured.Start - origin).TotalMinutes, (measured.End - origin).TotalMinutes);
                // Boulder's file names no plug, so a session takes the first free gun.
                if (!freeAt.Exists(minute => minute <= start)) freeAt.Add(start);
                var gun = freeAt.FindIndex(minute => minute <= start);
                freeAt[gun] = end;
                sessions.Add(new Session(gun + 1, start, Math.Min(end, start + Math.Max(1, measured.ChargingHours * 60)), end, measured.Kwh * 1000));
            }

            Check($"{station.Key}, {dialect}", sessions, dialect, TestSeed.Random(index), batchMinutes: 360, sampleMinutes: 60, restarts: false);
        }
    }

    // The frames of each batch arrive together in random order, as after a lost connection.
    private static void Check(string name, List<Session> sessions, Dialect dialect, Random random, int batchMinutes, int sampleMinutes, bool restarts)
    {
        var batches = Frames(sessions, dialect, sampleMinutes).GroupBy(frame => Math.Floor(frame.Minute / batchMinutes)).OrderBy(batch => batch.Key).ToList();
        var charger = new OcppNode(window: 24, startMinute: batches[0].Key * batchMinutes) { Restarts = restarts };
        Dictionary<(string Time, string Gun), double> actual = [], expected = [];
        List<string> reported = [];
        foreach (var batch in batches)
        {
            var frames = batch.Concat(batch.Where(_ => random.Next(4) == 0)).Select(frame => frame.Text).ToArray();
            random.Shuffle(frames);
            foreach (var part in frames.Chunk(25)) charger.At((batch.Key + 1) * batchMinutes, part);
            Collect();
        }

        charger.At(batches[^1].Key * batchMinutes + batchMinutes + 600).Finish();
        Collect();
        foreach (var session in sessions)
        {
            for (var hour = Math.Floor(session.Start / 60) * 60; hour < session.End; hour += 60)
            {
                var cell = (Local(hour), Invariant($"{session.Gun}"));
                expected[cell] = expected.GetValueOrDefault(cell) + (session.WhAt(hour + 60) - session.WhAt(hour)) / 1000;
            }
        }

        var wanted = sessions.ConvertAll(session => Invariant($"{session.Gun} {Local(session.Start)} {Local(session.End)} {Math.Round(session.Wh) / 1000:F3}"));
        wanted.Except(reported).Select(missing => "missing " + missing).Concat(reported.Except(wanted)).Take(6).ShouldBeEmpty(name);
        reported.Count.ShouldBe(wanted.Count, name);
        expected.Keys.Union(actual.Keys).Where(cell => Math.Abs(actual.GetValueOrDefault(cell) - expected.GetValueOrDefault(cell)) > 0.01)
            .Select(cell => $"{cell}: {actual.GetValueOrDefault(cell)} instead of {expected.GetValueOrDefault(cell)}").Take(5).ShouldBeEmpty(name);

        void Collect()
        {
            ModuleInputs.Cells(charger.Inputs("power"), cells: actual);
            reported.AddRange(charger.Sessions.Select(order =>
                Invariant($"{order["gunNo"]} {order["startChargeTime"]} {order["endChargeTime"]} {(double?)order["chargedEnergy"]:F3}")));
            charger.Node.Calls.Clear();
            charger.Node.Events.Clear();
            charger.Node.Checkpoints.Clear();
        }
    }

    private static IEnumerable<(double Minute, string Text)> Frames(List<Session> sessions, Dialect dialect, int sampleMinutes)
    {
        Dictionary<int, double> registers = [];
        foreach (var (index, session) in sessions.Index())
        {
            var (id, gun, text) = (index + 1, session.Gun, Invariant($"t{index}"));
            var startWh = registers.GetValueOrDefault(gun, gun * 1e9);
            var stopWh = registers[gun] = startWh + Math.Round(session.Wh);
            var first = dialect == Dialect.V2 ? Event("Started", session.Start, text, gun, Wh(startWh)) : Start(session.Start, gun, startWh, text);
            yield return (session.Start, first);
            if (dialect == Dialect.V16) yield return (session.Start, Result(id, text));
            for (var minute = session.Start; (minute = Next(session, minute, sampleMinutes)) < session.End;)
            {
                var value = Wh(startWh + Math.Round(session.WhAt(minute)));
                yield return (minute, dialect == Dialect.V2 ? Event("Updated", minute, text, null, value) : Meter(minute, gun, id, value));
            }

            yield return (session.End, dialect == Dialect.V2 ? Event("Ended", session.End, text, null, Wh(stopWh)) : Stop(session.End, id, stopWh));
        }
    }

    // A charger also reports when the car is full.
    private static double Next(Session session, double minute, int sampleMinutes) =>
        minute < session.FullAt ? Math.Min(minute + sampleMinutes, session.FullAt) : minute + sampleMinutes;
}
