using System.Text.Json;
using Analytics.Actors.Core.Configuration;
using Analytics.Actors.Modules.Workers;

namespace Analytics.Actors.Node.Configuration;

/// <summary>
/// Reads the <c>pools</c> section. A pool is either a number, which limits concurrent module calls, or an object for modules that run in worker
/// processes. The object sets the maximum processes per module and the concurrent calls per process.
/// </summary>
internal static class PoolOptions
{
    public const string Default = "default";

    private static readonly string[] Keys = [".processes", ".threads", ".memoryBytes"];

    /// <returns>The concurrent call limit and the per-module worker limits of each pool.</returns>
    public static (IReadOnlyDictionary<string, int> Calls, IReadOnlyDictionary<string, WorkerLimits> Workers) Read(ConfigurationObject section)
    {
        var calls = new OrderedDictionary<string, int>(StringComparer.Ordinal) { [Default] = Environment.ProcessorCount };
        var workers = new Dictionary<string, WorkerLimits>(StringComparer.Ordinal);
        foreach (var name in section.Entries().Select(entry => NameOf(entry.Key)).Distinct(StringComparer.Ordinal).ToList())
        {
            if (section.Find(name) is { Kind: not JsonValueKind.Object } value)
            {
                if (value.Integer(1, 10_000) is { } concurrency) calls[name] = (int)concurrency;
                continue;
            }

            var pool = section.Section(name);
            var limits = new WorkerLimits(
                (int)(pool.Find("processes")?.Integer(1, 1_000) ?? Environment.ProcessorCount), (int)(pool.Find("threads")?.Integer(1, 1_000) ?? 1),
                pool.Find("memoryBytes")?.Integer(16 * 1024 * 1024, 1L << 50));
            pool.Close();
            workers[name] = limits;
            calls[name] = Math.Min(10_000, limits.Processes * limits.Threads);
        }

        return (calls, workers);
    }

    // An override names a single key of a pool, such as pools.lumina.processes.
    private static string NameOf(string key) =>
        Keys.FirstOrDefault(last => key.EndsWith(last, StringComparison.OrdinalIgnoreCase)) is { } found ? key[..^found.Length] : key;
}
