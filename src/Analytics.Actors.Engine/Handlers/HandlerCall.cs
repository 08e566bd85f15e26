using System.Runtime.InteropServices;
using System.Text.Json;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Records.Binary;
using Analytics.Actors.Core.Records.Json;
using Analytics.Actors.Core.Windows.Shaping;
using Analytics.Actors.Engine.Batches;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Engine.Stations;
using Google.Protobuf;

namespace Analytics.Actors.Engine.Handlers;

/// <summary>
/// A pending call of a batch handler for one revision of a batch. It holds the upload that the module would send without a handler. That
/// upload is the source of the handler's input, the content of the dead letter if the call fails, and the output if the handler is removed.
/// </summary>
internal sealed class HandlerCall
{
    private static readonly string[] Fields =
        ["batch_id", "module", "results", "failed", "missing", "expected_count", "revision", "version"];

    private static readonly DataQuality NoTopics = new()
    {
        AvailableTopics = [], MissingTopics = [], FailedTopics = [], TotalTopics = 0, AgeSeconds = [], Overwritten = [],
    };

    /// <param name="triggerId">A number that the shard has not given to any other call.</param>
    public HandlerCall(string key, HandlerCallState state, long triggerId)
    {
        Key = key;
        State = state;
        Bytes = state.Upload.Length;
        Trigger = new Trigger(triggerId, $"{state.Module}.handler") { RecordMs = state.CreatedMs, IsReplay = state.Revision > BatchRevision.LiveMax };
        Trigger.AddBatch(BatchStateMessage.FromMessage(state.Batch));
        foreach (var trace in state.TraceParents) Trigger.AddTrace(trace);
    }

    /// <summary>The key of the call's row.</summary>
    public string Key { get; }

    /// <summary>The content of the call's row. Only <see cref="TryMarkIncomplete"/> changes it.</summary>
    public HandlerCallState State { get; }

    /// <summary>The size of the upload when the call was created.</summary>
    public int Bytes { get; }

    /// <summary>True if <see cref="State"/> differs from the call's row.</summary>
    public bool IsChanged { get; set; }

    /// <summary>Counts the attempts, and identifies the call in the <see cref="CallRegister"/>.</summary>
    public Trigger Trigger { get; }

    public string BatchId => State.Batch.BatchId;

    /// <summary>Whether a checkpoint has taken the call's row, and the row of its attempts.</summary>
    public bool HasRow { get; set; }
    public bool HasAttemptsRow { get; set; }

    /// <summary>True once the call's row has committed. From then on, every owner of the shard calls the handler with this input.</summary>
    public bool IsCommitted { get; set; }

    /// <summary>True if the call has failed, and the calls behind it run to show whether the handler or this batch is at fault.</summary>
    public bool IsSetAside { get; set; }

    /// <summary>Returns the revision that the payload belongs to.</summary>
    public BatchRevision ReadRevision()
    {
        var upload = JsonFragment.Parse(State.Upload.Memory);
        // Earlier releases stored no flag. A missing station may then still be outstanding.
        var isComplete = upload.GetJson("complete") is { IsEmpty: false } flag
            ? flag.Span.SequenceEqual("true"u8) : upload.GetJson("missing").Span.SequenceEqual("[]"u8);
        return new BatchRevision(State.Revision, isComplete);
    }

    /// <summary>Sets the upload's field <c>complete</c> to false, which a handler does not receive. Returns false if that changes nothing.</summary>
    public bool TryMarkIncomplete()
    {
        if (!ReadRevision().IsComplete) return false;
        var upload = JsonElement.Parse(State.Upload.Span, UploadJson.Options);
        using var json = new PooledBuffer();
        json.Add("{"u8);
        foreach (var field in upload.EnumerateObject().Where(field => field.Name != "complete"))
            json.AddString(field.Name).Add(":"u8).Add(JsonMarshal.GetRawUtf8Value(field.Value)).Add(","u8);
        State.Upload = UnsafeByteOperations.UnsafeWrap(json.Add("\"complete\":false}"u8).ToArray());
        IsChanged = true;
        return true;
    }

    /// <summary>Returns the handler's input. Its fields are slices of the upload.</summary>
    public ModuleInput ToInput()
    {
        var upload = JsonFragment.Parse(State.Upload.Memory);
        // The legacy upload format calls the list "results", and the current format calls it "stations".
        var values = Array.ConvertAll(
            Fields, name => upload.GetJson(name) is { IsEmpty: false } value ? value : upload.GetJson("stations"));
        return new ModuleInput(
            BatchId, State.CreatedMs, [new TopicFragment(State.OutputTopic, new JsonFragment(Fields, values))], NoTopics);
    }
}
