using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Windows;
using Analytics.Actors.Core.Windows.Devices;
using Analytics.Actors.Core.Windows.Tables;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Engine.Routing;
using Analytics.Actors.Engine.Stations;
using Analytics.Actors.Engine.Stations.Tables;

namespace Analytics.Actors.Engine.Shards.Intake;

/// <summary>Applies what every shard receives: the records of global topics, and truncations. Only shard 0 reports their problems.</summary>
internal sealed class GlobalRecords(ShardSettings settings, ShardOutputs outputs, ShardStations stations, GlobalWindows globals)
{
    private bool Reports => outputs.Shard.Value == 0;

    public void Apply(TopicConfiguration topic, in StationEvent arrival, long nowMs)
    {
        var window = globals.Of(topic);
        var clockMs = window.Context.GroupClock.At(nowMs);
        var edit = topic.IsTable ? Edit(window, arrival, clockMs, nowMs) : null;
        if (edit is { IsStale: true, Added.Count: > 0 }) window = edit.Reset(window);
        var items = edit is null ? arrival.Items.Span : edit.Added.ToArray();
        var received = new WindowEvent(items, arrival.TimestampMs) { IsWarm = arrival.IsWarm };
        var change = items.IsEmpty ? new WindowChange(false, []) : window.Receive(received, clockMs);
        if (window.Context.Times.HasWarnings && window.Context.Times.TakeWarnings() is var warnings && Reports)
            outputs.Raise(new WarningsRaised(outputs.Shard, "", topic.Name, warnings));
        foreach (var item in Reports ? change.Rejected : [])
        {
            // A global record has one item, which is the record itself.
            var form = item.Form == RejectedForm.Element ? RejectedForm.Element : RejectedForm.Record;
            outputs.Reject(arrival.ToDeadLetter(edit is null ? item.Index : 0, form, "", item.Reason, item.Bytes, nowMs));
        }

        if (edit is { IsStale: true }) Refill(edit, window);
        if (edit is { HasChangedInput: true }) change = change with { Changed = true, Triggers = !arrival.IsWarm };
        if (!change.Changed) return;
        globals.Touch(topic.Name);
        outputs.Raise(new GlobalCached(outputs.Shard, topic.Name));
        if (stations.Count > 0) outputs.Raise(new GlobalApplied(outputs.Shard, topic.Name, (int)stations.Count));
        stations.GlobalChanged(topic, topic.Triggers && change.Triggers, arrival.TimestampMs, nowMs);
    }

    /// <summary>Applies a tombstone.</summary>
    public void Clear(TopicConfiguration topic)
    {
        if (topic.IsTable) globals.Tables.Edit(topic).TakeAll();
        if (globals.Empty(topic)) stations.GlobalEmptied();
    }

    public void Truncate(TopicConfiguration reader, ReadOnlySpan<byte> item, in StationEvent arrival, long nowMs)
    {
        globals.Tables.Truncate(reader, RowChanges.Read(item).Table, VersionOf(reader, arrival));
        if (reader.Scope != TopicScope.Global)
        {
            stations.Truncate(nowMs);
            return;
        }

        var window = globals.Of(reader);
        var table = globals.Tables.Of(reader);
        var edit = new TableEdit(table, window, window.Context.GroupClock.At(nowMs));
        edit.Truncate(table);
        Refill(edit, window);
    }

    private static RowVersion VersionOf(TopicConfiguration reader, in StationEvent arrival) =>
        ShardTables.VersionOf(reader, new ItemOrigin(arrival.Source, arrival.Place.Offset, 0, arrival.TimestampMs));

    private TableEdit Edit(TopicWindow window, in StationEvent arrival, long clockMs, long nowMs)
    {
        var table = settings.Pipeline.PrecedesUpgrade ? new TableState() : globals.Tables.Edit(window.Topic);
        var edit = new TableEdit(table, window, clockMs);
        edit.Adopt();
        foreach (var item in arrival.Items.Span) edit.Apply(item, VersionOf(window.Topic, arrival), table);
        foreach (var (reason, item) in Reports ? edit.Rejected : []) outputs.Reject(arrival.ToDeadLetter(0, RejectedForm.Item, "", reason, item, nowMs));
        return edit;
    }

    private void Refill(TableEdit edit, TopicWindow window)
    {
        globals.Replace(edit.Refill(window));
        stations.GlobalEmptied();
    }
}
