namespace Analytics.Actors.Workshop.Bench.InProcess;

/// <summary>Measurement helpers for the scenarios that run without Kafka.</summary>
internal static class Measurements
{
    /// <summary>
    /// Returns the CPU time in seconds that the whole process needs for the work, including the garbage collector's threads and the
    /// database. Other load on the machine affects it only through the caches.
    /// </summary>
    public static double ProcessorSeconds(Action work)
    {
        var before = Environment.CpuUsage.TotalTime;
        work();
        return (Environment.CpuUsage.TotalTime - before).TotalSeconds;
    }

    /// <summary>Returns the number of operations per second of CPU time.</summary>
    /// <param name="work">Does the work and returns the number of operations.</param>
    public static double Rate(Func<int> work)
    {
        var done = 0;
        var seconds = ProcessorSeconds(() => done = work());
        return done / seconds;
    }

    /// <summary>
    /// Measures a value and its baseline alternately, so that both see the same machine conditions. Each ratio compares the two
    /// measurements of one round. One unmeasured warm-up round comes first.
    /// </summary>
    public static BenchFigure Compare(
        string scenario, string variant, string unit, int runs, Func<double> value, Func<double> limit, BenchGoal? goal,
        CancellationToken cancellation)
    {
        List<double> values = [], limits = [];
        for (var run = -1; run < runs; run++)
        {
            cancellation.ThrowIfCancellationRequested();
            var measured = value();
            var baseline = limit();
            if (run < 0) continue;
            values.Add(measured);
            limits.Add(baseline);
        }

        return Medians.Figure(scenario, variant, values, unit, limits, goal);
    }

    /// <summary>Measures a value that has no baseline, after one unmeasured warm-up run.</summary>
    public static BenchFigure Standalone(string scenario, string variant, string unit, int runs, Func<double> value,
        BenchGoal? goal, CancellationToken cancellation)
    {
        value();
        var values = new List<double>();
        for (var run = 0; run < runs; run++)
        {
            cancellation.ThrowIfCancellationRequested();
            values.Add(value());
        }

        return Medians.Figure(scenario, variant, values, unit, goal);
    }
}
