using Analytics.Actors.Charging;
using Analytics.Actors.Charging.Reliability;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Windows.Validation;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Modules.Workers;
using Analytics.Actors.Node.Offline;
using Analytics.Actors.Node.Texts;

namespace Analytics.Actors.Node.Tracing;

/// <summary>Runs the module calls of an <see cref="OfflineRunner"/>, and reports every effect as a line of a trace.</summary>
/// <param name="manualModules">The modules whose calls wait for an <c>answer</c> line among the records.</param>
/// <param name="write">Receives one effect as the fields of its JSON object: strings, numbers, and JSON as bytes.</param>
internal sealed class TraceObserver(
    PipelineConfiguration pipeline, IReadOnlyDictionary<string, IModule> modules, IReadOnlySet<string> manualModules,
    Action<IReadOnlyList<(string Name, object Value)>> write, CancellationToken cancellation = default) : IOfflineObserver
{
    private static readonly string[] HandlerFields = ["revision", "results", "failed", "missing", "expected_count"];

    private readonly Dictionary<(string Module, string Station), Queue<ModuleCall>> waiting = [];
    private readonly Dictionary<string, string> firstSpellings = new(StringComparer.OrdinalIgnoreCase);
    private readonly SourceItems derived = new(pipeline);

    // The module of each value that a batch handler has returned, until its upload. The value itself need not name the module.
    private readonly List<(string Topic, string BatchId, string Module)> handled = [];

    // The derived items of the record that is being processed, by station or device.
    private ILookup<string, SourceItem>? currentItems;

    /// <summary>Completes the oldest waiting call of the module and station. Returns false if no call waits.</summary>
    public bool SupplyOutcome(OfflineRunner runner, string module, string station, CallOutcome outcome)
    {
        if (!waiting.TryGetValue((module, station), out var calls) || !calls.TryDequeue(out var call)) return false;
        NoteHandled(call, outcome);
        runner.Return(call.Id, outcome);
        return true;
    }

    void IOfflineObserver.OnRecord(in LogRecord record) =>
        currentItems = derived.Of(record).ToLookup(item => item.Id, StringComparer.Ordinal);

    CallOutcome? IOfflineObserver.OnCall(OfflineRunner runner, ModuleCall call)
    {
        if (call.Module.HandlerOf is { } module)
        {
            Print("handler",
                [("module", module), ("batch", call.Input.Station), .. HandlerFields.Select(name => (name, (object)call.Input.GetJson(name)))]);
        }
        else
        {
            (string, object)[] arrays = call.Module.Arrays is { } rules
                ? [("arrays", (ReadOnlyMemory<byte>)ArrayInput.Describe(call.Input, rules))] : [];
            Print("call", [("module", call.Module.Name), ("station", call.Input.Station), ("batch", runner.BatchOf(call.Id) ?? ""),
                ("input", (ReadOnlyMemory<byte>)call.Input.ToJson()), .. arrays]);
        }

        if (manualModules.Contains(call.Module.Name))
        {
            var key = (call.Module.Name, call.Input.Station);
            if (!waiting.TryGetValue(key, out var calls)) waiting.Add(key, calls = new Queue<ModuleCall>());
            calls.Enqueue(call);
            return null;
        }

        var outcome = OfflineModules.Run(modules, call, cancellation);
        // The reason explains why no upload follows.
        if (outcome.Kind == CallOutcomeKind.Nothing && call.Module.HandlerOf is not null)
            Print("no-upload", ("module", call.Module.HandlerOf), ("batch", call.Input.Station), ("reason", outcome.Reason));
        else if (outcome is { Kind: CallOutcomeKind.Nothing, Reason.Length: > 0 })
            Print("nothing", ("module", call.Module.Name), ("station", call.Input.Station), ("reason", outcome.Reason));
        if (!outcome.IsSuccess && !Retries.IsRetried(call.Module, call.Id.Attempt, outcome))
            Print("failed", ("module", call.Module.HandlerOf ?? call.Module.Name), ("station", call.Input.Station), ("reason", outcome.Reason));
        NoteHandled(call, outcome);
        return outcome;
    }

    void IOfflineObserver.OnEvent(OfflineRunner runner, ShardEvent shardEvent)
    {
        switch (shardEvent)
        {
            case EventApplied applied:
                foreach (var (topic, isRemoval) in TargetsOf(applied))
                    Print(isRemoval ? "removed" : "applied", ("station", applied.Station), ("topic", topic));
                break;
            case RowRemoved removed:
                Print("removed", ("station", removed.Station), ("topic", removed.Topic));
                break;
            case OutputStored stored:
                Print("applied", ("station", stored.Station), ("topic", stored.Topic));
                break;
            case TombstoneIgnored empty:
                Print("no-value", ("topic", empty.Source.Topic), ("partition", empty.Source.Partition), ("offset", empty.Place.Offset));
                break;
            case RecordFiltered skipped:
                Print("skipped", ("topic", skipped.Topic));
                break;
            case RowUploaded row:
                Print("upload", ("topic", row.Topic), ("key", row.Key), ("value", row.Value), ("single", row.Standard));
                break;
            case Uploaded uploaded when TakeHandled(uploaded) is { } module:
                Print("upload", ("topic", uploaded.Topic), ("key", uploaded.Key), ("handler", module), ("value", uploaded.Value));
                break;
            case Uploaded uploaded:
                Print("upload", ("topic", uploaded.Topic), ("key", uploaded.Key), ("value", uploaded.Value));
                break;
            case DeadLettered { DeadLetter: var deadLetter }:
                Print(
                    "dead-letter", ("topic", deadLetter.Source.Topic), ("partition", deadLetter.Source.Partition),
                    ("offset", deadLetter.Offset),
                    ("reason", deadLetter.Reason.Code), ("index", deadLetter.Index), ("detail", deadLetter.Reason.Detail));
                break;
            case WarningsRaised raised:
                foreach (var (kind, what, count) in raised.Warnings.Describe(raised.Station))
                {
                    (string, object)[] station = raised.Station.Length > 0 ? [("station", raised.Station)] : [];
                    Print("notice",
                        [.. station, ("topic", raised.Topic), ("reason", kind), ("count", count), ("detail", WindowWarnings.Format(count, what))]);
                }

                break;
            case ChargerWarned { Warning: var warning } warned:
                (string, object)[] gun = warning.Gun.Length > 0 ? [("gun", warning.Gun)] : [];
                (string, object)[] energy = double.IsNaN(warning.Kwh) ? [] : [("kwh", Math.Round(warning.Kwh, 3))];
                Print("notice",
                    [("station", warned.Charger), ("topic", warned.Topic), ("reason", warning.Name), ("count", 1), .. gun, .. energy,
                    ("detail", warning.Describe(warned.Charger))]);
                break;
            case SourceSilent silent:
                Print("notice", ("topic", silent.Topic), ("reason", SilenceText.Reason), ("count", 1), ("detail", SilenceText.Of(silent)));
                break;
            case StationAppeared { Station: var id } when !firstSpellings.TryAdd(id, id) && firstSpellings[id] != id:
                Print("notice", ("station", id), ("reason", "id-case"), ("count", 1), ("detail",
                    $"The station ids {id} and {firstSpellings[id]} differ only in letter case and are two stations. "
                        + "Set \"stationIdCase\" to \"upper\" or \"lower\" in the pipeline to treat them as one."));
                break;
            case CallEnded { IsRefused: true, IsFinal: true } refused:
                Print("failed", ("module", refused.Module), ("station", refused.Station), ("reason", refused.Reason));
                break;
            case ItemsSent sent:
                foreach (var item in sent.Items)
                    Print("item", ("module", sent.Module), ("station", sent.Station), ("topic", sent.Topic), ("key", item.Key), ("value", item.Json));
                break;
            case TimerChanged { DueMs: { } dueMs } set:
                Print("timer-set", ("module", set.Module), ("station", set.Station), ("name", set.Name), ("due", dueMs));
                break;
            case TimerChanged canceled:
                Print("timer-canceled", ("module", canceled.Module), ("station", canceled.Station), ("name", canceled.Name));
                break;
            case KeyForgotten forgotten:
                Print("forgotten", ("module", forgotten.Module), ("station", forgotten.Station));
                break;
            case TimerFired { Module: { } module, Name: { } name } fired:
                Print("timer", ("kind", fired.Kind), ("entity", fired.Entity), ("time", runner.NowMs), ("module", module), ("name", name));
                break;
            case TimerFired fired:
                Print("timer", ("kind", fired.Kind), ("entity", fired.Entity), ("time", runner.NowMs));
                break;
            default:
                break;
        }
    }

    private void NoteHandled(ModuleCall call, CallOutcome outcome)
    {
        if (outcome.Kind == CallOutcomeKind.Result && call.Module.HandlerOf is { } module)
            handled.Add((call.Module.OutputTopic, call.Input.Station, module));
    }

    private string? TakeHandled(Uploaded uploaded)
    {
        var index = handled.FindLastIndex(value => (value.Topic, value.BatchId) == (uploaded.Topic, uploaded.Key));
        if (index < 0) return null;
        var module = handled[index].Module;
        handled.RemoveAt(index);
        return module;
    }

    // The event names only the Kafka topic. That name remains for lookup entries and OCPP frames, which go to a device and not to one
    // declaration.
    private IEnumerable<(string Topic, bool IsRemoval)> TargetsOf(EventApplied applied)
    {
        var source = pipeline.Sources.GetValueOrDefault(applied.Source.Topic);
        var targets = (source is null ? [] : currentItems?[applied.Station] ?? [])
            .Select(item => (item.Reader.IsDeviceWindow ? applied.Source.Topic : item.Reader.Name, item.Json.IsEmpty)).Distinct();
        // A table reports each removed row itself.
        return source?.Readers.Any(reader => reader.IsTable) == true ? targets : targets.DefaultIfEmpty((applied.Source.Topic, applied.IsRemoval));
    }

    private void Print(string what, params (string Name, object Value)[] fields) => write([("event", what), .. fields]);
}
