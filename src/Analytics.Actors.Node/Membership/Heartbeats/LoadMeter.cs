using Analytics.Actors.Engine.Cluster;

namespace Analytics.Actors.Node.Membership.Heartbeats;

/// <summary>Computes the record rate and CPU usage of the process from cumulative counters.</summary>
internal sealed class LoadMeter(TimeProvider time)
{
    private long? at;
    private double records;
    private TimeSpan cpu;
    private NodeLoad load;

    public NodeLoad Read(NodeStats reading)
    {
        var now = time.GetTimestamp();
        var used = Environment.CpuUsage.TotalTime;
        var elapsed = at is { } last ? time.GetElapsedTime(last, now).TotalSeconds : 0;
        if (at is null || elapsed >= 1)
        {
            load = elapsed > 0
                ? load with
                {
                    RecordsPerSecond = Math.Max(0, (reading.RecordsApplied - records) / elapsed),
                    CpuShare = Math.Clamp((used - cpu).TotalSeconds / elapsed / Environment.ProcessorCount, 0, 1),
                }
                : load;
            at = now;
            records = reading.RecordsApplied;
            cpu = used;
        }

        return load = load with { CallsRunning = reading.CallsRunning, MemoryBytes = Environment.WorkingSet };
    }
}
