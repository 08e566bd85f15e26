using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Core.Windows.Tables;
using Google.Protobuf;

namespace Analytics.Actors.Core.Windows.Devices;

/// <summary>Stores the rows of a table that one actor has, and their timer. The engine edits them, because each edit affects other windows.</summary>
internal sealed class TableWindow(WindowContext context) : DeviceWindow(context)
{
    private TableState state = new();

    public override TableState Table => state;

    public override bool IsEmpty => state.IsEmpty();

    private long ExpiresMs => Topic.IsKeyIndex ? DueTimes.Never : state.ExpiresMs(Topic.RowsOf!.TtlMs);

    public override long DueMs => state.Ends.Count == 0 ? ExpiresMs : Math.Min(ExpiresMs, state.Ends.Min(state.DueMsOf));

    public override byte[] Save() => new WindowState { Table = state }.ToByteArray();

    public override void Restore(WindowState saved) => state = saved.Table ?? state;

    public override void LimitTimers(long nowMs)
    {
        foreach (var end in state.Ends)
        {
            end.DueMs = Math.Min(end.DueMs, nowMs);
            end.ExpiresMs = Math.Min(end.ExpiresMs, nowMs + TableRows.EndWaitMs);
        }
    }

    public override void Skip(BacklogGap gap)
    {
        foreach (var end in state.Ends) end.ExpiresMs = gap.Skip(end.ExpiresMs - TableRows.EndWaitMs) + TableRows.EndWaitMs;
        IsDirty |= state.Ends.Count > 0;
    }
}
