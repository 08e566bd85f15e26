using System.ComponentModel;
using System.Diagnostics;
using System.Globalization;
using System.Text.RegularExpressions;

namespace Analytics.Actors.Workshop.Bench.ScaleOut;

/// <summary>The CPU time of one thread.</summary>
internal sealed record ThreadUsage(string Name, double Seconds);

/// <summary>
/// The resources that a process has used, as the Linux kernel counts them. The process takes no part in the measurement, so any build can be measured.
/// </summary>
/// <param name="Threads">The running threads by id. Empty on other systems.</param>
/// <param name="Received">The bytes received on each open connection to a broker, or null if the program <c>ss</c> is not available.</param>
internal sealed partial record ProcessUsage(double Seconds, IReadOnlyDictionary<string, ThreadUsage> Threads, IReadOnlyDictionary<string, long>? Received)
{
    /// <summary>Includes records that the Kafka client has prefetched and discarded, and the overhead of the protocol.</summary>
    public long? BrokerBytes => Received?.Values.Sum();

    public IEnumerable<ThreadUsage> BusiestThreads => Threads.Values.OrderByDescending(thread => thread.Seconds);

    public static async Task<ProcessUsage> OfAsync(BenchProcess process, IReadOnlyCollection<int> brokerPorts, CancellationToken cancellation) => new(
        process.ProcessorSeconds(), ThreadsOf(process.Id),
        await ListConnectionsAsync(brokerPorts, cancellation).ConfigureAwait(false) is { } listing ? ReceivedBy(process.Id, listing) : null);

    /// <summary>Reads the output of <c>ss</c>, which has one line per connection.</summary>
    public static Dictionary<string, long> ReceivedBy(int process, string listing) => Connection().Matches(listing)
        .Where(line => line.Value.Contains(string.Create(CultureInfo.InvariantCulture, $"pid={process},"), StringComparison.Ordinal))
        .ToDictionary(line => $"{line.Groups["local"]} {line.Groups["remote"]}", line => long.Parse(line.Groups["bytes"].Value, CultureInfo.InvariantCulture));

    /// <summary>Returns the usage between an earlier measurement and this one.</summary>
    public ProcessUsage Since(ProcessUsage before) => new(
        Seconds - before.Seconds,
        Threads.ToDictionary(
            thread => thread.Key,
            thread => thread.Value with { Seconds = thread.Value.Seconds - (before.Threads.GetValueOrDefault(thread.Key)?.Seconds ?? 0) }),
        Received?.ToDictionary(connection => connection.Key, connection => connection.Value - (before.Received?.GetValueOrDefault(connection.Key) ?? 0)));

    private static Dictionary<string, ThreadUsage> ThreadsOf(int process)
    {
        Dictionary<string, ThreadUsage> threads = [];
        foreach (var folder in OperatingSystem.IsLinux() ? Directory.GetDirectories($"/proc/{process}/task") : [])
        {
            try
            {
                threads[Path.GetFileName(folder)] = new ThreadUsage(File.ReadAllText($"{folder}/comm").Trim(), BenchProcess.ProcessorSecondsOf(folder));
            }
            catch (IOException)
            {
                // The thread has ended. The CPU time of the process still includes it.
            }
        }

        return threads;
    }

    private static async Task<string?> ListConnectionsAsync(IReadOnlyCollection<int> ports, CancellationToken cancellation)
    {
        var filter = string.Join(" or ", ports.Select(port => string.Create(CultureInfo.InvariantCulture, $"dport = :{port}")));
        try
        {
            using var listing = Process.Start(
                new ProcessStartInfo("ss", ["--no-header", "--oneline", "-tinp", "state", "established", $"( {filter} )"]) { RedirectStandardOutput = true })!;
            var text = await listing.StandardOutput.ReadToEndAsync(cancellation).ConfigureAwait(false);
            await listing.WaitForExitAsync(cancellation).ConfigureAwait(false);
            return listing.ExitCode == 0 ? text : null;
        }
        catch (Win32Exception)
        {
            return null;
        }
    }

    [GeneratedRegex(@"^\d+ +\d+ +(?<local>\S+) +(?<remote>\S+) .*\bbytes_received:(?<bytes>\d+)", RegexOptions.Multiline)]
    private static partial Regex Connection();
}
