using System.Globalization;

namespace Analytics.Actors.Node.Hosting.Loop;

/// <summary>The CPU time and state of a Linux process or thread.</summary>
/// <param name="IsRunnable">True if it runs or waits for a CPU.</param>
internal readonly record struct ProcStat(TimeSpan CpuTime, bool IsRunnable)
{
    // The fields are counted from the end of the name, which may contain any character. CPU times have the unit 10 ms.
    private const int StateField = 0, UserTimeField = 11, SystemTimeField = 12, MsPerTick = 10;

    /// <param name="folder">The folder of the process or thread in /proc.</param>
    public static ProcStat Read(string folder)
    {
        var stat = File.ReadAllText($"{folder}/stat");
        var fields = stat[(stat.LastIndexOf(')') + 2)..].Split(' ');
        var ticks = long.Parse(fields[UserTimeField], CultureInfo.InvariantCulture)
            + long.Parse(fields[SystemTimeField], CultureInfo.InvariantCulture);
        return new ProcStat(TimeSpan.FromMilliseconds(ticks * MsPerTick), fields[StateField] == "R");
    }
}
