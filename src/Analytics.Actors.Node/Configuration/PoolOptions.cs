using System.ComponentModel;
using System.ComponentModel.DataAnnotations;
using System.Text.Json;
using Analytics.Actors.Core.Configuration;
using Analytics.Actors.Modules.Workers;
using Analytics.Actors.Node.Configuration.Declarations;

namespace Analytics.Actors.Node.Configuration;

/// <summary>A pool in the file: the limit of concurrent calls, or the limits of worker processes.</summary>
internal union PoolSize(int, PoolOptions);

/// <summary>An entry of the section <c>pools</c> for modules that run in worker processes.</summary>
internal sealed record PoolOptions
{
    public const string Default = "default";
    public const int CallsMax = 10_000;

    [Description("The maximum number of worker processes per module. The default is the number of processors.")]
    [Range(1, 1_000)]
    public int? Processes { get; init; }

    [Description("The number of concurrent calls per process.")]
    [Range(1, 1_000)]
    public int Threads { get; init; } = 1;

    [Description("A process that uses more memory is replaced. If omitted, there is no limit while memory is available.")]
    [Range(16_777_216, 1L << 50)]
    public long? MemoryBytes { get; init; }

    /// <returns>The concurrent call limit and the per-module worker limits of each pool.</returns>
    public static (IReadOnlyDictionary<string, int> Calls, IReadOnlyDictionary<string, WorkerLimits> Workers) Read(ConfigurationObject section)
    {
        var calls = new OrderedDictionary<string, int>(StringComparer.Ordinal) { [Default] = Environment.ProcessorCount };
        var workers = new Dictionary<string, WorkerLimits>(StringComparer.Ordinal);
        foreach (var name in section.Entries().Select(entry => NameOf(entry.Key)).Distinct(StringComparer.Ordinal).ToList())
        {
            if (section.Find(name) is { Kind: not JsonValueKind.Object } value)
            {
                if (value.Integer(1, CallsMax) is { } concurrency) calls[name] = (int)concurrency;
                continue;
            }

            var pool = section.Section(name);
            var given = pool.Bind<PoolOptions>();
            pool.Close();
            var limits = new WorkerLimits(given.Processes ?? Environment.ProcessorCount, given.Threads, given.MemoryBytes);
            workers[name] = limits;
            calls[name] = Math.Min(CallsMax, limits.Processes * limits.Threads);
        }

        return (calls, workers);
    }

    // An override names a single key of a pool, such as pools.lumina.processes.
    private static string NameOf(string key) =>
        Settings.KeysOf<PoolOptions>().FirstOrDefault(last => key.EndsWith($".{last}", StringComparison.OrdinalIgnoreCase)) is { } found
            ? key[..^(found.Length + 1)] : key;
}
