using Analytics.Actors.Charging.Chargers;
using Analytics.Actors.Charging.Ocpp;
using Analytics.Actors.Charging.Reliability;
using Analytics.Actors.Charging.Uptime;
using Analytics.Actors.Core.Charging.Reliability;
using Analytics.Actors.Core.Configuration;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Records.Json;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Core.Windows;
using Analytics.Actors.Core.Windows.Devices;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Engine.Progress;
using Analytics.Actors.Engine.Routing;

namespace Analytics.Actors.Charging;

/// <summary>Connects OCPP chargers to the engine.</summary>
internal sealed class OcppProtocol : IObservingProtocol
{
    private static readonly FieldLocator Wrapped = new(["frame", "action", "payload"]);

    private OcppProtocol()
    {
    }

    public static OcppProtocol Instance { get; } = new();

    public string Key => "ocpp";

    public IReadOnlyList<string> SettingKeys { get; } = ["idTag", "offlineAfter"];

    public IReadOnlyList<string> FormatKeys { get; } = [OcppFormats.Key, OcppFormats.PatternKey];

    public string DeviceField => OcppPresets.ChargerField;

    /// <summary>Returns true for a JSON object that does not wrap a frame.</summary>
    public static bool IsUnwrappedObject(ReadOnlySpan<byte> json)
    {
        Span<JsonSlice> found = stackalloc JsonSlice[3];
        return Wrapped.TryLocate(json, found) && !found[0].IsPresent && !found[1].IsPresent;
    }

    public ProtocolView? ReadView(ConfigurationObject section) => OcppPresets.Read(section) is { } kind ? new DeclaredView(kind) : null;

    public EntryFormat? ReadFormat(ConfigurationObject section) => OcppFormats.Read(section);

    public string? ReadFleet(ConfigurationObject root, IEnumerable<TopicConfiguration> topics, LocalClock timeZone, IdCase idCase) =>
        FleetSection.Read(root, topics, timeZone, idCase);

    public void ValidateViews(IReadOnlyList<(TopicConfiguration Topic, ConfigurationObject Section)> views, bool isKeyed)
    {
        var timelines = views.Where(view => view.Topic.Ocpp == OcppView.Availability).ToList();
        foreach (var (topic, section) in timelines)
        {
            if (topic.OfflineAfterMs != timelines[0].Topic.OfflineAfterMs)
            {
                section.ReportMissing("offlineAfter",
                    $"must be the same as in {timelines[0].Section.Path}, because both read topic \"{topic.SourceName}\"");
            }

            if (isKeyed)
            {
                section.Find(Key)!.Warn(
                    "reads a keyed topic, so an outage of the backend is recognized only in partitions with at least three chargers");
            }
        }
    }

    public Rejection? ReadWrapped(ReadOnlyMemory<byte> item, out ReadOnlyMemory<byte> frame)
    {
        Span<JsonSlice> found = stackalloc JsonSlice[3];
        Wrapped.TryLocate(item.Span, found);
        if (found[0].HasValue)
        {
            frame = MarkedFrame.Unquote(found[0].Of(item));
            return null;
        }

        if (found[1].HasValue && found[2].HasValue)
        {
            var payload = MarkedFrame.Unquote(found[2].Of(item));
            frame = (byte[])[.. "[2,\"\","u8, .. found[1].Of(item.Span), (byte)',', .. payload.Span, (byte)']'];
            return null;
        }

        frame = default;
        return new Rejection(OcppReader.InvalidCode,
            "The item is not an OCPP-J frame, and has neither the field \"frame\" nor the fields \"action\" and \"payload\".");
    }

    public DeviceWindow CreateDeviceWindow(WindowContext context) => new ChargerWindow(context);

    public TopicWindow? CreateViewWindow(WindowContext context) => context.Topic.Ocpp switch
    {
        OcppView.Availability => new AvailabilityWindow(context),
        OcppView.Attempts => new AttemptsWindow(context),
        OcppView.Errors when IsPresentStateOfSite(context.Topic) => new ErrorsWindow(context),
        _ => null,
    };

    public InputFragment? RestoreView(InputFragment fields) => AvailabilityFragment.Restore(fields);

    public DeadLetter Redact(DeadLetter deadLetter, PipelineConfiguration pipeline) => IdTags.Redact(deadLetter, pipeline);

    public ISourceObserver? CreateSourceObserver(TopicConfiguration deviceWindow, ShardSettings settings, ShardOutputs outputs) =>
        deviceWindow.HasReliability ? new ChargerSource(deviceWindow, settings, outputs) : null;

    private static bool IsPresentStateOfSite(TopicConfiguration topic) =>
        topic is { Lookup: not null, Window: 1, Mode: UpdateMode.Append, Shape: ShapeKind.Fields };
}
