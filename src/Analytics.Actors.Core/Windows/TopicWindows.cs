using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Core.Windows.Grids;
using Analytics.Actors.Core.Windows.Items;
using Analytics.Actors.Core.Windows.Samples;

namespace Analytics.Actors.Core.Windows;

/// <summary>Creates the window type that a topic's configuration requires, either empty or restored from a checkpoint.</summary>
internal static class TopicWindows
{
    /// <summary>Creates an empty window with its own context, which shares nothing with other windows.</summary>
    public static TopicWindow Create(TopicConfiguration topic, LocalClock timeZone) => Create(StandaloneContext(topic, timeZone));

    /// <summary>Creates an empty window.</summary>
    internal static TopicWindow Create(WindowContext context) => context.Topic switch
    {
        { Span: not null } => new SpanWindow(context),
        { View: not null, IsSpanContent: false } when context.Topic.Protocol.CreateViewWindow(context) is { } window => window,
        { Grid.IsSampled: true } => new SampleWindow(context),
        { Shape: ShapeKind.Grid } => new GridWindow(context),
        { Mode: UpdateMode.Second } => new SecondsWindow(context),
        { Shape: ShapeKind.Devices } or { Mode: UpdateMode.Merge, Shape: not ShapeKind.Aligned } => new MergeWindow(context),
        // Tariffs have a validity period, which needs this window type even if they are not merged.
        { Shape: ShapeKind.Tariff, Mode: UpdateMode.Append, IsSpanContent: false } => new MergeWindow(context),
        { Shape: ShapeKind.Fields, Mode: UpdateMode.Append, Window: > 1, IsSpanContent: false } => new ListWindow(context),
        _ => new AppendWindow(context),
    };

    /// <summary>
    /// Restores a window from the bytes of <see cref="TopicWindow.Save()"/>. Data that the topic's current configuration would not keep is
    /// dropped. The state of another window type yields an empty window.
    /// </summary>
    /// <exception cref="Google.Protobuf.InvalidProtocolBufferException">The bytes are not a saved window state.</exception>
    /// <param name="stationZone">The station's own time zone, which overrides all others.</param>
    public static TopicWindow Load(
        TopicConfiguration topic, LocalClock timeZone, ReadOnlySpan<byte> state, Func<int, byte[]?>? extraRow = null, LocalClock? stationZone = null)
    {
        var context = StandaloneContext(topic, timeZone);
        if (stationZone is not null) context.Times.Clock = stationZone;
        return Load(context, state, extraRow);
    }

    /// <summary>Returns the window as a module call would see it at this time. If that needs an expiry, the result is a copy.</summary>
    public static TopicWindow AsOf(TopicWindow window, LocalClock? stationZone, long nowMs)
    {
        var clockMs = window.Context.GroupClock.At(nowMs);
        if (!window.MayBeOutdated(clockMs)) return window;
        var copy = Load(window.Topic, window.Context.Clock, window.Save(), stationZone: stationZone);
        copy.Expire(Math.Max(clockMs, window.AsOfMs));
        return copy;
    }

    internal static TopicWindow Load(WindowContext context, ReadOnlySpan<byte> state, Func<int, byte[]?>? extraRow = null)
    {
        var window = Create(context);
        var topic = context.Topic;
        var saved = WindowState.Parser.ParseFrom(state);
        switch (window, saved.KindCase)
        {
            case (EntryWindow entries, WindowState.KindOneofCase.Entries):
                entries.Restore(saved.Entries);
                break;
            case (GridWindow grid, WindowState.KindOneofCase.Grid):
                grid.Restore(saved.Grid);
                break;
            case (SecondsWindow seconds, WindowState.KindOneofCase.Seconds):
                seconds.Restore(saved.Seconds);
                break;
            case (MergeWindow merged, WindowState.KindOneofCase.Entries) when topic.Shape != ShapeKind.Devices:
                merged.Restore(saved.Entries.Entries.Select(entry => (entry.TimeMs, entry.Item.Memory)));
                break;
            case (MergeWindow merged, WindowState.KindOneofCase.Devices) when topic.Shape == ShapeKind.Devices:
                merged.Restore(saved.Devices.Devices.Select(device => (device.TimeMs, device.Item.Memory)));
                break;
            case (SampleWindow sampled, WindowState.KindOneofCase.Sampled):
                sampled.Restore(saved.Sampled, extraRow);
                break;
            case (SpanWindow spans, WindowState.KindOneofCase.Spans):
                spans.Restore(saved.Spans, extraRow);
                break;
            case (IViewWindow view, _):
                view.Restore(saved);
                break;
        }

        return window;
    }

    /// <summary>Returns the number of rows that a window of the topic stores.</summary>
    public static int RowCountOf(TopicConfiguration topic) => topic switch
    {
        { Span: not null } => SpanRows.Count,
        { Grid.IsSampled: true } => 1 + SampleWindow.ExtraRowCount,
        _ => 1,
    };

    private static WindowContext StandaloneContext(TopicConfiguration topic, LocalClock timeZone) =>
        new WindowContexts(timeZone, long.MaxValue).Of(topic);
}

/// <summary>A window that the device protocol provides.</summary>
internal interface IViewWindow
{
    /// <summary>Takes the stored state, unless it belongs to another window type.</summary>
    public void Restore(WindowState saved);
}
