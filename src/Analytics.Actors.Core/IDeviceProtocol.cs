using Analytics.Actors.Core.Configuration;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Core.Windows;
using Analytics.Actors.Core.Windows.Devices;

namespace Analytics.Actors.Core;

/// <summary>
/// The boundary between the engine and the protocol of its devices. The engine delivers each device's frames to a
/// <see cref="DeviceWindow"/>, which emits the items of the declared <see cref="ProtocolView"/>s.
/// </summary>
/// <remarks>The reader of a pipeline passes the protocol in, and the configuration carries it to the engine.</remarks>
internal interface IDeviceProtocol
{
    /// <summary>The key that declares a view in the pipeline. It is also part of the names of stored windows.</summary>
    public string Key { get; }

    /// <summary>The further keys of views whose changes apply to new records.</summary>
    public IReadOnlyList<string> SettingKeys { get; }

    /// <summary>The keys that say in which form the records of a source carry frames.</summary>
    public IReadOnlyList<string> FormatKeys { get; }

    /// <summary>The field of an item that holds the device id. Messages also use it as the word for a device.</summary>
    public string DeviceField { get; }

    /// <summary>Returns the view that a declaration selects, and adds the view's defaults to the section.</summary>
    public ProtocolView? ReadView(ConfigurationObject section);

    /// <summary>Reads the <see cref="FormatKeys"/>. For a format that is a transform, adds that to the section and returns null.</summary>
    public EntryFormat? ReadFormat(ConfigurationObject section);

    /// <summary>Reads the section <c>fleet</c>. Returns its validated tables as JSON, or null without the section.</summary>
    public string? ReadFleet(ConfigurationObject root, IEnumerable<TopicConfiguration> topics, LocalClock timeZone, IdCase idCase);

    /// <summary>Reports the conflicts between the views of one source.</summary>
    public void ValidateViews(IReadOnlyList<(TopicConfiguration Topic, ConfigurationObject Section)> views, bool isKeyed);

    /// <summary>Finds the frame in a JSON object that wraps it. Returns the reason if there is none.</summary>
    public Rejection? ReadWrapped(ReadOnlyMemory<byte> item, out ReadOnlyMemory<byte> frame);

    public DeviceWindow CreateDeviceWindow(WindowContext context);

    /// <summary>Returns null if one of the engine's windows keeps the items of the view.</summary>
    public TopicWindow? CreateViewWindow(WindowContext context);

    /// <summary>Returns the fragment of a view from its JSON form, or null if the protocol has no class for these fields.</summary>
    public InputFragment? RestoreView(InputFragment fields);

    /// <summary>Returns the dead letter without the personal data that the pipeline's views leave out.</summary>
    public DeadLetter Redact(DeadLetter deadLetter, PipelineConfiguration pipeline);
}
