using Analytics.Actors.Modules.Workers;

namespace Analytics.Actors.Tests.Modules.Workers;

/// <summary>Tests how the available memory is read from the operating system's files.</summary>
public sealed class MachineMemoryTests : IDisposable
{
    private const long Gigabyte = 1L << 30;
    private readonly DirectoryInfo root = Directory.CreateTempSubdirectory("machine-memory-");

    public void Dispose() => root.Delete(recursive: true);

    [Fact]
    public void Memory_is_unlimited_until_it_runs_low_and_is_then_shared_equally_by_workers_and_node()
    {
        Machine(totalKb: 8 << 20, availableKb: 1 << 20);
        new MachineMemory(root.FullName).ShareOf(3).ShouldBeNull();
        Machine(totalKb: 8 << 20, availableKb: 300 << 10);
        new MachineMemory(root.FullName).ShareOf(3).ShouldBe(2 * Gigabyte);
    }

    [Fact]
    public void A_cgroup_limit_applies_if_it_is_tighter_and_inactive_file_cache_counts_as_free()
    {
        Machine(totalKb: 64 << 20, availableKb: 32 << 20);
        Write("proc/self/cgroup", "0::/system.slice/analytics.service");
        Write("sys/fs/cgroup/system.slice/memory.max", "max");
        Write("sys/fs/cgroup/system.slice/memory.current", $"{30 * Gigabyte}");
        const string Service = "sys/fs/cgroup/system.slice/analytics.service/";
        Write(Service + "memory.max", $"{2 * Gigabyte}");
        Write(Service + "memory.current", $"{2 * Gigabyte}");
        Write(Service + "memory.stat", $"anon 5\ninactive_file {Gigabyte}\nactive_file 7");
        new MachineMemory(root.FullName).ShareOf(1).ShouldBeNull();
        Write(Service + "memory.stat", "anon 5\ninactive_file 4096");
        new MachineMemory(root.FullName).ShareOf(1).ShouldBe(Gigabyte);
    }

    [Fact]
    public void Cgroup_v1_is_supported()
    {
        Machine(totalKb: 64 << 20, availableKb: 32 << 20);
        // In a container, the path is the host's path, and the container's own cgroup is at the root.
        Write("proc/self/cgroup", "9:cpu,cpuacct:/docker/1f\n4:memory:/docker/1f\n0::/");
        Write("sys/fs/cgroup/memory/memory.limit_in_bytes", $"{4 * Gigabyte}");
        Write("sys/fs/cgroup/memory/memory.usage_in_bytes", $"{4 * Gigabyte}");
        Write("sys/fs/cgroup/memory/memory.stat", "cache 1\ntotal_inactive_file 0");
        new MachineMemory(root.FullName).ShareOf(1).ShouldBe(2 * Gigabyte);
    }

    [Fact]
    public void A_system_without_memory_information_sets_no_limit()
    {
        var memory = new MachineMemory(root.FullName);
        memory.ShareOf(1).ShouldBeNull();
        memory.OomKills.ShouldBe(0);
        Write("proc/vmstat", "pgfault 12\noom_kill 3\nnuma_hit 4");
        memory.OomKills.ShouldBe(3);
    }

    private void Machine(long totalKb, long availableKb) =>
        Write("proc/meminfo", $"MemTotal:       {totalKb} kB\nMemFree:        100 kB\nMemAvailable:   {availableKb} kB");

    private void Write(string file, string text)
    {
        var path = Path.Combine(root.FullName, file);
        Directory.CreateDirectory(Path.GetDirectoryName(path)!);
        File.WriteAllText(path, text);
    }
}
