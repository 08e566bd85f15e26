using System.Globalization;

namespace Analytics.Actors.Simulation;

/// <summary>
/// The simulation's scheduler and virtual clock. Actions run in time order, and ties run in scheduling order. All randomness comes from one seeded
/// generator, so a seed reproduces a run exactly. The trace hash over every step and note verifies this.
/// </summary>
/// <param name="keepsHistory">Whether to keep the notes for a failure report. A failing seed is run again with this option.</param>
internal sealed class World(int seed, bool keepsHistory)
{
    private readonly PriorityQueue<Action, (long TimeMs, long Order)> agenda = new();
    private readonly List<string> history = [];
    private long order;

    public int Seed => seed;

    public Random Random { get; } = new(seed);

    /// <summary>The start time of every run, in Unix milliseconds.</summary>
    public const long StartMs = 1_763_000_000_000;

    /// <summary>The virtual time, in Unix milliseconds.</summary>
    public long NowMs { get; private set; } = StartMs;

    /// <summary>A hash of all steps and notes so far.</summary>
    public ulong TraceHash { get; private set; } = 14695981039346656037;

    /// <summary>All notes with their times in milliseconds since the start. Empty unless the history is kept.</summary>
    public IReadOnlyList<string> History => history;

    public void After(long delayMs, Action action) => agenda.Enqueue(action, (NowMs + Math.Max(0, delayMs), order++));

    public bool Chance(double probability) => probability > 0 && Random.NextDouble() < probability;

    public long Between(int fromMs, int toMs) => Random.Next(fromMs, toMs + 1);

    /// <summary>Runs the scheduled actions and advances the clock to <paramref name="untilMs"/>.</summary>
    public void Run(long untilMs)
    {
        while (agenda.TryPeek(out var action, out var when) && when.TimeMs <= untilMs)
        {
            agenda.Dequeue();
            NowMs = when.TimeMs;
            Mix((ulong)(when.TimeMs ^ (when.Order << 20)));
            action();
        }

        NowMs = Math.Max(NowMs, untilMs);
    }

    public void Note(string what)
    {
        foreach (var character in what) Mix(character);
        if (keepsHistory) history.Add((NowMs - StartMs).ToString("D6", CultureInfo.InvariantCulture) + " " + what);
    }

    /// <summary>Adds a line to the history without changing the trace hash, for details that are too costly to format in every run.</summary>
    public void Log(Func<string> what)
    {
        if (keepsHistory) history.Add((NowMs - StartMs).ToString("D6", CultureInfo.InvariantCulture) + " " + what());
    }

    private void Mix(ulong value) => TraceHash = (TraceHash ^ value) * 1099511628211;
}
