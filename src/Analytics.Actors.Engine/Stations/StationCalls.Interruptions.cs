namespace Analytics.Actors.Engine.Stations;

// Cancels, interrupts and resumes the pending calls, for an operator's command and for a change of the shard's owner.
internal partial struct StationCalls
{
    /// <summary>Reports no result for all pending calls. Returns the running calls, which keep their queues blocked.</summary>
    public readonly IReadOnlyList<Trigger> CancelAll(Station station, string reason, long nowMs)
    {
        List<Trigger> running = [];
        foreach (var queue in queues.All)
        {
            if (queue.Running is { } trigger)
            {
                running.Add(trigger);
                queue.IsStuck = true;
                queue.WaitUntilMs = nowMs + station.Context.Modules[queue.Name].CallTimeoutMs;
            }

            CancelQueue(station, queue, reason, nowMs);
        }

        return running;
    }

    /// <summary>Interrupts the running calls for a graceful stop. An interrupted call does not count as an attempt.</summary>
    public readonly void Interrupt(Station station)
    {
        foreach (var queue in queues.All)
        {
            if (queue.Running is not { } trigger) continue;
            AttemptPolicy.Interrupt(trigger);
            queue.Running = null;
            queue.PutBack(trigger);
            station.CoreIsDirty = true;
        }
    }

    /// <summary>
    /// Resumes after recovery. Fails the triggers that crashed the process too often, and cancels those whose module was removed.
    /// </summary>
    public void Resume(Station station, long nowMs)
    {
        var modules = station.Context.Modules;
        foreach (var queue in queues.All)
        {
            if (modules.ContainsKey(queue.Name)) continue;
            CancelQueue(station, queue, "the module was removed or disabled", nowMs);
            queues.Remove(queue.Name);
            station.CoreIsDirty = true;
        }

        if (Count == 0) return;
        var orphans = LinkDependents(station);
        foreach (var queue in queues.All)
        {
            var module = modules[queue.Name];
            // Checkpoints do not store the node's time, so the calls of a backlog count as waiting from now on.
            foreach (var trigger in station.Context.ClockOf(module).BacklogFromMs > 0 ? queue.All : [])
                if (trigger.Captured is { } input) trigger.Captured = input with { NodeTimeMs = nowMs };
            foreach (var trigger in queue.All.Where(trigger => trigger.Captured is not null)) station.Context.Items.Track(station, trigger);
            foreach (var (trigger, reason) in queue.TakeCrashed(module)) Fail(station, module, trigger, reason, nowMs);
        }

        foreach (var trigger in orphans) Complete(station, modules[trigger.Module], Of(trigger.Module), trigger, nowMs);
    }

    // Returns the triggers that have waited only for calls whose module was removed.
    private readonly List<Trigger> LinkDependents(Station station)
    {
        var modules = station.Context.Modules;
        var awaiting = queues.Values.SelectMany(queue => queue.All).Where(trigger => trigger.IsAwaiting).ToList();
        foreach (var trigger in awaiting)
        {
            foreach (var id in trigger.Awaits.ToList())
            {
                if (station.Context.Calls.TryFind(Math.Abs(id), out var before) && modules[trigger.Module].Topics.Contains(modules[before.Module].OutputTopic))
                    before.Dependents.Add(trigger);
                else trigger.Awaits.Remove(id);
            }
        }

        return awaiting.FindAll(trigger => !trigger.IsAwaiting);
    }

    private static void CancelQueue(Station station, ModuleQueue queue, string reason, long nowMs)
    {
        foreach (var trigger in queue.TakeAll())
        {
            trigger.MoveTo(CallPhase.Ended);
            station.Context.Calls.Remove(trigger);
            station.Context.Items.Untrack(station, trigger);
            CallOutcomes.ReportNoResult(station, trigger, reason, nowMs);
            station.CoreIsDirty = true;
        }
    }
}
