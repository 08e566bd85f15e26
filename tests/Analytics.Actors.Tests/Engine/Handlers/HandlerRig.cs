using System.Text.Json.Nodes;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Nodes;
using Analytics.Actors.Tests.Core.Pipeline;

namespace Analytics.Actors.Tests.Engine.Handlers;

/// <summary>Pipelines and steps for the tests of batch handlers in Core.</summary>
internal static class HandlerRig
{
    public const string Handler = "m.handler", First = "METERS:0:0", Output = "MODULE-OUTPUT-M";

    public static string Handled(string options = "") =>
        SmallPipelines.OneModule($$""" "batch": { "deadline": "10s", "handler": true }{{(options.Length > 0 ? ", " : "")}}{{options}}""");

    /// <summary>A handler that returns its input without the metadata fields.</summary>
    public static CallOutcome? Echo(SeenCall call)
    {
        var value = (JsonObject)call.Input.DeepClone();
        value.Remove("stationId");
        value.Remove("_data_quality");
        return CoreNode.Result(value.ToJsonString());
    }

    public static List<SeenCall> HandlerCalls(this CoreNode node) => [.. node.Calls.Where(call => call.Module == Handler)];

    public static IReadOnlyList<EntityState> HandlerRows(this CoreNode node) =>
        node.Store.ReadEntitiesAsync(new ShardId(0), EntityKind.HandlerCall, null, default).AsTask().GetAwaiter().GetResult();

    public static StoredDeadLetter FindDeadLetter(this CoreNode node, long number = 1) =>
        node.Store.FindDeadLetterAsync(new DeadLetterId(new ShardId(0), number), default).AsTask().GetAwaiter().GetResult()!;

    public static void Replay(this CoreNode node, long number = 1) =>
        node.Send(new DeadLettersRequested(node.Shard.Id, node.Shard.Epoch, [node.FindDeadLetter(number).DeadLetter], DeadLetterState.Replayed, "anna"));

    /// <summary>Restarts the node after a crash, and fires the timers that are due.</summary>
    public static void Recover(this CoreNode node, string? pipeline = null)
    {
        node.Restart(pipeline is null ? null : PipelineFiles.Valid(pipeline));
        node.Advance(0);
    }
}
