using Analytics.Actors.Core.Protocol;

namespace Analytics.Actors.Core.Windows.Items;

/// <summary>The entries of one topic in one span. A closed span waits long for late entries, so it keeps them in their compact stored form.</summary>
internal sealed class SpanBucket(long startMs, long endMs, byte[] saved)
{
    private const int OverheadBytes = 32;

    private TopicWindow? entries;

    public long StartMs => startMs;
    public long EndMs => endMs;

    /// <summary>When the module was first called for this span, or null if the span is still open.</summary>
    public long? ClosedMs { get; set; }

    /// <summary>When the module is called again for late entries, or null if there are none.</summary>
    public long? CorrectionDueMs { get; set; }

    /// <summary>The number of module calls for this span so far.</summary>
    public int Revision { get; set; }

    /// <summary>True if all entries are from warm records.</summary>
    public bool IsWarm { get; set; }

    /// <summary>The number of the row that stores the span. See <see cref="SpanRows"/>.</summary>
    public int Row { get; set; }

    public long SizeBytes => OverheadBytes + (entries?.SizeBytes ?? saved.Length);

    public TopicWindow Unpack(WindowContext context)
    {
        entries ??= saved.Length == 0 ? TopicWindows.Create(context) : TopicWindows.Load(context, saved);
        saved = [];
        return entries;
    }

    public void Replace(TopicWindow others) => entries = others;

    public void Pack()
    {
        saved = SaveEntries();
        entries = null;
    }

    public byte[] SaveEntries() => entries?.Save() ?? saved;

    /// <param name="savedEntries">The result of <see cref="SaveEntries"/>, which needs the same writer.</param>
    public void Write(byte[] savedEntries, StateWriter state)
    {
        var mark = state.Length;
        state.Number(SpanState.WarmFieldNumber, IsWarm ? 1 : 0);
        state.Number(SpanState.EndMsFieldNumber, EndMs);
        state.Bytes(SpanState.WindowFieldNumber, savedEntries);
        state.Number(SpanState.RevisionFieldNumber, Revision);
        state.Number(SpanState.CorrectionDueMsFieldNumber, CorrectionDueMs ?? 0);
        state.Number(SpanState.OverMsFieldNumber, ClosedMs ?? 0);
        state.OptionalNumber(SpanState.StartMsFieldNumber, StartMs);
        state.Close(SpansState.SpansFieldNumber, mark);
    }
}
