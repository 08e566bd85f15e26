using System.Collections.Concurrent;
using System.Text.Json;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Node.Offline;

namespace Analytics.Actors.Node.Testing;

/// <summary>Collects what happens in a <see cref="PipelineRun"/>. A test can read it on another thread while a module waits.</summary>
internal sealed class RunLog
{
    private static readonly JsonDocumentOptions Deep = new() { MaxDepth = 256 };

    private readonly ConcurrentDictionary<ModuleInput, Exception> exceptions = new();
    private readonly HashSet<(string Module, string? Batch, int Revision)> handled = [];

    // The outcomes that the engine has yet to accept.
    private readonly Dictionary<(string Module, string Station), CallOutcome> returned = [];

    public ConcurrentQueue<(string Module, ModuleInput Input)> Calls { get; } = new();

    public ConcurrentQueue<(string Module, JsonElement Value)> Uploads { get; } = new();

    public ConcurrentQueue<(string Module, JsonElement Value)> Results { get; } = new();

    public ConcurrentQueue<(string Module, (string Station, string Reason) Call)> NoResults { get; } = new();

    public ConcurrentQueue<(string Module, (string Topic, string Key, JsonElement Item) Item)> Items { get; } = new();

    public ConcurrentDictionary<(string Module, string Station), JsonElement> States { get; } = new();

    public ConcurrentDictionary<(string Module, string Station, string Name), DateTimeOffset> Timers { get; } = new();

    public ConcurrentQueue<CallFailure> Failures { get; } = new();

    public ConcurrentQueue<JsonElement> DeadLetters { get; } = new();

    /// <summary>Returns a module that notes the inputs and exceptions of another one.</summary>
    public IModule Watch(string name, IModule module) => new Recorder(name, module, this);

    /// <summary>Returns an observer that notes failures and effects, and passes everything on.</summary>
    public IOfflineObserver Watch(IOfflineObserver trace) => new Observer(trace, this);

    /// <summary>Takes the lines of a trace.</summary>
    public void Read(string trace)
    {
        foreach (var line in trace.Split('\n', StringSplitOptions.RemoveEmptyEntries))
        {
            if (IsEvent(line, "nothing")) AddNoResult(JsonElement.Parse(line));
            else if (IsEvent(line, "upload")) AddUpload(JsonElement.Parse(line, Deep));
            else if (IsEvent(line, "handler")) AddHandlerCall(JsonElement.Parse(line, Deep));
            else if (IsEvent(line, "dead-letter")) DeadLetters.Enqueue(JsonElement.Parse(line));
        }
    }

    private static bool IsEvent(string line, string name) => line.StartsWith($"{{\"event\":\"{name}\"", StringComparison.Ordinal);

    private static string TextOf(JsonElement effect, string name) => effect.GetProperty(name).GetString()!;

    private void AddNoResult(JsonElement call) => NoResults.Enqueue((TextOf(call, "module"), (TextOf(call, "station"), TextOf(call, "reason"))));

    private void AddHandlerCall(JsonElement call)
    {
        var module = TextOf(call, "module");
        if (handled.Add((module, TextOf(call, "batch"), call.GetProperty("revision").GetInt32()))) AddResults(module, call.GetProperty("results"));
    }

    private void AddUpload(JsonElement effect)
    {
        var value = effect.GetProperty("value");
        var isCustom = effect.TryGetProperty("handler", out var name);
        var written = value;
        if (effect.TryGetProperty("single", out var single)) value = single;
        if (!isCustom && !value.TryGetProperty("module", out name)) return;
        var module = name.GetString()!;
        Uploads.Enqueue((module, written));
        if (isCustom) return;
        if (value.TryGetProperty("stations", out var stations) || value.TryGetProperty("results", out stations)) AddResults(module, stations);
        else Results.Enqueue((module, value.GetProperty("output")));
    }

    private void AddResults(string module, JsonElement results)
    {
        foreach (var result in results.EnumerateArray()) Results.Enqueue((module, result));
    }

    private void Note(ModuleCall call, CallOutcome outcome)
    {
        exceptions.TryRemove(call.Input, out var exception);
        if (outcome.IsSuccess) returned[(call.Module.Name, call.Input.Station)] = outcome;
        else if (!Retries.IsRetried(call.Module, call.Id.Attempt, outcome))
            Failures.Enqueue(new CallFailure(call.Module.Name, call.Input.Station, outcome.Reason, exception));
    }

    private void Note(ShardEvent happened)
    {
        switch (happened)
        {
            case CallEnded ended when returned.Remove((ended.Module, ended.Station), out var outcome):
                Accept(ended, outcome);
                break;
            case KeyForgotten forgotten:
                States.TryRemove((forgotten.Module, forgotten.Station), out _);
                break;
            case ItemsSent sent:
                foreach (var item in sent.Items) Items.Enqueue((sent.Module, (sent.Topic, item.Key, JsonElement.Parse(item.Json.Span, Deep))));
                break;
            case TimerChanged { DueMs: { } dueMs } set:
                Timers[(set.Module, set.Station, set.Name)] = DateTimeOffset.FromUnixTimeMilliseconds(dueMs);
                break;
            case TimerChanged canceled:
                Timers.TryRemove((canceled.Module, canceled.Station, canceled.Name), out _);
                break;
            case TimerFired { Module: { } module, Name: { } name } fired:
                Timers.TryRemove((module, fired.Entity, name), out _);
                break;
            default:
                break;
        }
    }

    private void Accept(CallEnded ended, CallOutcome outcome)
    {
        if (ended is { IsRefused: true, IsFinal: true }) Failures.Enqueue(new CallFailure(ended.Module, ended.Station, ended.Reason, null));
        if (!ended.IsRefused && !outcome.State.IsEmpty) States[(ended.Module, ended.Station)] = JsonElement.Parse(outcome.State.Span);
    }

    private sealed class Observer(IOfflineObserver trace, RunLog log) : IOfflineObserver
    {
        public CallOutcome? OnCall(OfflineRunner runner, ModuleCall call)
        {
            var outcome = trace.OnCall(runner, call);
            if (outcome is { } known) log.Note(call, known);
            return outcome;
        }

        public void OnEvent(OfflineRunner runner, ShardEvent happened)
        {
            log.Note(happened);
            trace.OnEvent(runner, happened);
        }

        public void OnRecord(in LogRecord record) => trace.OnRecord(record);
    }

    private sealed class Recorder(string name, IModule module, RunLog log) : IModule
    {
        public string Name => name;

        public async ValueTask<ModuleResult> CallAsync(ModuleInput input, CancellationToken cancellation)
        {
            log.Calls.Enqueue((name, input));
            try
            {
                return await module.CallAsync(input, cancellation).ConfigureAwait(false);
            }
            catch (Exception failure) when (!cancellation.IsCancellationRequested)
            {
                log.exceptions[input] = failure;
                throw;
            }
        }
    }
}
