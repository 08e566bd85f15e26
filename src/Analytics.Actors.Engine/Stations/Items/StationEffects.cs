using System.Text;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Engine.Stations.Timers;

namespace Analytics.Actors.Engine.Stations.Items;

/// <summary>Applies what a successful call leaves behind: its private state, its timers and its items.</summary>
/// <remarks>Invariant <c>effects-once</c>: they change the station together with the call's outcome, so one checkpoint has all or none of them.</remarks>
internal static class StationEffects
{
    /// <summary>Returns the outcome of an attempt, or an error if its timers or items are invalid.</summary>
    public static CallOutcome Check(Station station, ModuleConfiguration module, Trigger trigger, in CallOutcome outcome, long nowMs)
    {
        if (outcome.Effects is not { IsEmpty: false }) return outcome;
        var context = station.Context;
        var timers = station.ModuleTimers?.NamesOf(module.Name) ?? [];
        return context.EffectRules.Check(module, new CallCause(trigger.Cause, trigger.CauseMs), timers, outcome, context.ClockOf(module).At(nowMs));
    }

    public static void Apply(Station station, ModuleConfiguration module, Trigger trigger, in CallOutcome outcome, long nowMs)
    {
        if (!outcome.State.IsEmpty) ModuleStates.Store(station, module.Name, outcome.State.Span, nowMs);
        var items = outcome.Effects?.Items ?? [];
        if (outcome.Kind == CallOutcomeKind.Result && station.Context.RekeyedOutputOf(module) is { } output)
            items = [.. items, .. Rekey(station, output, trigger, outcome.Json, nowMs)];
        if (items.Count > 0) station.Context.Items.Add(station, module, trigger, items, nowMs);
        if (outcome.Effects is not { } effects) return;
        var outputs = station.Context.Outputs;
        if (effects.Forgets)
        {
            station.States?.Set(module.Name, [], nowMs);
            ModuleTimers.Cancel(station, module.Name);
            if (outputs.Settings.DetailedEvents) outputs.Raise(new KeyForgotten(outputs.Shard, station.Id, module.Name));
        }
        foreach (var change in effects.Timers) ModuleTimers.Change(station, module.Name, change, trigger.Captured?.TimeMs ?? 0);
    }

    // The result is uploaded in any case, so one without a key becomes a dead letter of the topic, and does not fail the call.
    private static IEnumerable<OutgoingItem> Rekey(Station station, TopicConfiguration output, Trigger trigger, ReadOnlyMemory<byte> result, long nowMs)
    {
        var item = ResultItem.Of(station.Id, result);
        var split = station.Context.Buffers.Split;
        RecordSplitter.Split(output, item, split);
        var origin = new StationEvent(
            new SourcePartition(output.Name, 0, 0), new EventOffset(StationEvent.NoOffset, 0, 0), trigger.CauseMs, default, default, default, null);
        foreach (var rejected in split.Rejected) station.Context.Outputs.Reject(origin.ToDeadLetter(0, RejectedForm.Item, "", rejected.Reason, item, nowMs));
        return split.Events is [var only] ? [new OutgoingItem(output.Name, Encoding.UTF8.GetString(only.Station.Span), item)] : [];
    }
}
