using System.Text;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Modules.Workers;

namespace Analytics.Actors.Tests.Modules.Workers;

/// <summary>A fake worker process that the test controls.</summary>
internal sealed class FakeWorker(IWorkerListener listener, TimeProvider time) : IWorker
{
    private readonly List<(uint Number, string Station, long BegunAt)> calls = [];
    private readonly Queue<(uint Number, string Station)> unflushed = new();
    private bool isRecalled;

    public int ProcessId => 1;
    public long MemoryBytes { get; set; }
    public List<string> Calls => [.. calls.Select(call => call.Station)];
    public List<string> Cancelled { get; } = [];
    public bool IsReady { get; private set; }
    public bool IsKilled { get; private set; }
    public bool HasEnd { get; private set; }
    public bool IsGone { get; private set; }

    /// <summary>The time for which the worker's replies need not be read, as the listener last returned it.</summary>
    public TimeSpan Busy { get; private set; }

    /// <summary>Called with the station of each call that the worker receives.</summary>
    public Action<string>? OnStarted { get; init; }

    /// <summary>Called for each call that the worker is asked to cancel.</summary>
    public Action<string>? OnCancel { get; init; }

    public void Ready()
    {
        IsReady = true;
        Reply(WorkerReply.Ready, default, """{"python": "3", "version": "1"}""");
    }

    public void Fail(string text)
    {
        Reply(WorkerReply.Failed, default, text);
        End("the process exited with code 0");
    }

    public void Complete(string station, string? json = "{}") => Reply(json is null ? WorkerReply.Nothing : WorkerReply.Result, Take(station), json ?? "");

    public void Raise(string station, string text) => Reply(WorkerReply.Error, Take(station), text);

    public void End(string how, WorkerExit end = WorkerExit.Own)
    {
        IsGone = true;
        listener.OnExited(this, how, end);
    }

    void IWorker.Call(uint number, ModuleInput input, string? traceParent) => unflushed.Enqueue((number, input.Station));

    void IWorker.Flush()
    {
        while (unflushed.TryDequeue(out var call))
        {
            calls.Add((call.Number, call.Station, time.GetTimestamp()));
            OnStarted?.Invoke(call.Station);
        }
    }

    void IWorker.Cancel(uint number)
    {
        Cancelled.Add(calls.First(call => call.Number == number).Station);
        OnCancel?.Invoke(Cancelled[^1]);
    }

    void IWorker.Recall() => isRecalled = true;

    void IWorker.End() => HasEnd = true;

    void IWorker.Kill() => IsKilled = true;

    // A recall is requested under the group's lock. Like a real process, the fake responds only afterwards.
    public void GiveBack(int running)
    {
        if (!isRecalled) return;
        isRecalled = false;
        var back = calls.Skip(running).ToList();
        calls.RemoveAll(back.Contains);
        listener.OnMessages(this, [.. back.Select(call => new WorkerMessage(WorkerReply.Returned, call.Number, []))]);
    }

    private (uint Number, TimeSpan Ran) Take(string station)
    {
        var call = calls.First(call => call.Station == station);
        calls.Remove(call);
        return (call.Number, time.GetElapsedTime(call.BegunAt));
    }

    private void Reply(WorkerReply kind, (uint Number, TimeSpan Ran) call, string text) =>
        Busy = listener.OnMessages(this, [new WorkerMessage(kind, call.Number, Encoding.UTF8.GetBytes(text), call.Ran)]);
}
