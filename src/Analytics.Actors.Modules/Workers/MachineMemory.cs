using System.Globalization;
using System.Text;
using Analytics.Actors.Core.Records.Binary;

namespace Analytics.Actors.Modules.Workers;

/// <summary>
/// Reads the memory that is available to this process and its children. It uses the machine's memory, or the cgroup limit of the container or service
/// if less is free there.
/// </summary>
/// <param name="root">The root directory that contains /proc and /sys. Tests supply their own files.</param>
internal sealed class MachineMemory(string root = "/")
{
    // If less than 1/20 of the memory is free, the OOM killer may soon kill processes.
    private const int ShortBelow = 20;

    /// <summary>The number of processes that the OOM killer has killed since boot, or 0 if the system does not report it.</summary>
    public long OomKills => Number("proc/vmstat", "oom_kill ") ?? 0;

    /// <summary>Returns the memory limit per worker that leaves an equal share for the node, or null if memory is not short.</summary>
    public long? ShareOf(int workers) => TightestLimit() is { } found && found.Free < found.All / ShortBelow ? found.All / (workers + 1) : null;

    private (long All, long Free)? TightestLimit()
    {
        var limits = Groups().Select(group => group.IsV1
            ? Limit($"{group.Folder}/memory.limit_in_bytes", $"{group.Folder}/memory.usage_in_bytes", $"{group.Folder}/memory.stat", "total_inactive_file ")
            : Limit($"{group.Folder}/memory.max", $"{group.Folder}/memory.current", $"{group.Folder}/memory.stat", "inactive_file "))
            .OfType<(long All, long Free)>();
        if (Number("proc/meminfo", "MemTotal:") is { } total && Number("proc/meminfo", "MemAvailable:") is { } available)
            limits = limits.Append((total * 1024, available * 1024));
        return limits.Select(limit => ((long, long Free)?)limit).MinBy(limit => limit!.Value.Free);
    }

    // Returns the cgroups of this process, innermost first. Version 1 entries have controller names, and version 2 entries have none.
    private IEnumerable<(string Folder, bool IsV1)> Groups()
    {
        foreach (var line in Lines("proc/self/cgroup"))
        {
            if (line.Split(':', 3) is not [_, var names, var path] || !(names.Length == 0 || names.Split(',').Contains("memory"))) continue;
            var top = names.Length == 0 ? "sys/fs/cgroup" : "sys/fs/cgroup/memory";
            for (var inner = path.TrimEnd('/'); ; inner = inner[..inner.LastIndexOf('/')])
            {
                yield return (top + inner, names.Length > 0);
                if (!inner.Contains('/', StringComparison.Ordinal)) break;
            }
        }
    }

    // Inactive file cache counts as free, because the kernel reclaims it on demand.
    private (long All, long Free)? Limit(string all, string used, string statFile, string cacheKey) =>
        Number(all, "") is { } most && Number(used, "") is { } now ? (most, most - now + (Number(statFile, cacheKey) ?? 0)) : null;

    // Every Python module checks the memory once per second, so the files are not decoded into strings.
    private long? Number(string file, string name)
    {
        using var content = new PooledBuffer();
        Read(file, content);
        foreach (var range in content.Written.Split((byte)'\n'))
        {
            var line = content.Written[range];
            if (line.Length < name.Length || !Ascii.Equals(line[..name.Length], name)) continue;
            var value = line[name.Length..].Trim(" \t\r"u8);
            if (value.IndexOf((byte)' ') is >= 0 and var unit) value = value[..unit];
            return long.TryParse(value, NumberStyles.None, CultureInfo.InvariantCulture, out var number) ? number : null;
        }

        return null;
    }

    private string[] Lines(string file)
    {
        using var content = new PooledBuffer();
        Read(file, content);
        return Encoding.UTF8.GetString(content.Written).Split('\n');
    }

    // Leaves the buffer empty if the file cannot be read. Most hosts lack some of the files, so that case must not cost an exception.
    private void Read(string file, PooledBuffer content)
    {
        var path = Path.Combine(root, file);
        if (!File.Exists(path)) return;
        try
        {
            using var handle = File.OpenHandle(path);
            while (RandomAccess.Read(handle, content.GetSpan(), content.Written.Length) is > 0 and var read) content.Advance(read);
        }
        catch (Exception unreadable) when (unreadable is IOException or UnauthorizedAccessException)
        {
            content.Clear();
        }
    }
}
