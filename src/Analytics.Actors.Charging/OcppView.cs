using Analytics.Actors.Core.Charging.Reliability;
using Analytics.Actors.Core.Configuration;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Records.Json;
using Analytics.Actors.Core.Records.Timestamps;
using Analytics.Actors.Core.Windows.Devices;

namespace Analytics.Actors.Charging;

/// <summary>What an OCPP declaration derives from the messages of a charger.</summary>
internal enum OcppView { Power, Sessions, Status, Errors, Availability, Attempts }

/// <summary>The OCPP view of one declaration, with its settings.</summary>
internal sealed record DeclaredView(OcppView Kind) : ProtocolView
{
    private static readonly FieldLocator Gun = new(["gunNo"]), Status = new(["status"]), Time = new(["sendTime"]);
    private static readonly FieldLocator[] Errors = [new(["hostError"]), new(["terminalError"])];

    /// <summary>For the view <c>sessions</c>, whether items contain the <c>idTag</c>, which is personal data.</summary>
    public bool IncludesIdTag { get; init; }

    /// <summary>
    /// For the view <c>availability</c>, the silence after which a charger is offline. If null, it follows the heartbeats.
    /// </summary>
    public long? OfflineAfterMs { get; init; }

    public override string Name => Kind.ToString();
    public override bool HasTimers => Kind is OcppView.Availability or OcppView.Attempts;
    public override bool TracksTransactions => Kind == OcppView.Power;
    public override bool NamesStation => Kind is OcppView.Sessions or OcppView.Errors;
    public override bool IsState => Kind is not (OcppView.Power or OcppView.Sessions);
    public override bool MovesWithDevice => IsState && Kind != OcppView.Attempts;
    public override object? Settings => IncludesIdTag || OfflineAfterMs is not null ? (IncludesIdTag, OfflineAfterMs) : null;

    public override TopicConfiguration Complete(TopicConfiguration topic, ConfigurationObject section) =>
        OcppPresets.Complete(this, topic, section);

    public override bool IsItem(ReadOnlySpan<byte> json) => OcppProtocol.IsUnwrappedObject(json) && ItemFields.Has(json, Kind switch
    {
        OcppView.Sessions => "\"transactionSerialNo\""u8,
        OcppView.Errors => "\"hostError\""u8,
        _ => "\"gunNo\""u8,
    });

    // The judgment of an earlier silence is not a present state.
    public override (byte[] Key, long TimeMs) LocateState(ReadOnlySpan<byte> item) => (Gun.First(item).Of(item).ToArray(), Kind switch
    {
        OcppView.Status when Time.First(item) is { HasValue: true } time && EventTime.TryRead(time.Of(item), out var own) => own.Ms,
        OcppView.Availability when ItemFields.Has(item, "\"until\""u8) => -1,
        _ => 0,
    });

    // At the old station, the charger's guns become unavailable, its errors are cleared, and its availability and attempts are removed.
    public override ReadOnlySpan<byte> ClearState(ReadOnlySpan<byte> item)
    {
        if (HasTimers) return DeviceWindow.WithField(ReliabilityJson.Removed, item);
        foreach (var field in Kind == OcppView.Status ? [Status] : Errors)
        {
            if (field.First(item) is { IsPresent: true } value)
                item = DeviceWindow.WithValue(item, value, field == Status ? "[\"Unavailable\"]"u8 : "[]"u8);
        }

        return item;
    }
}

/// <summary>Reads the OCPP settings of the engine's configurations.</summary>
internal static class OcppTopics
{
    extension(TopicConfiguration topic)
    {
        /// <summary>Null if the declaration is not an OCPP view.</summary>
        public OcppView? Ocpp => (topic.View as DeclaredView)?.Kind;

        public bool IncludesIdTag => topic.View is DeclaredView { IncludesIdTag: true };

        public long? OfflineAfterMs => (topic.View as DeclaredView)?.OfflineAfterMs;

        /// <summary>True for a device window that feeds the view <c>availability</c> or <c>attempts</c>.</summary>
        public bool HasReliability => topic.Views.Any(view => view.View!.HasTimers);
    }
}
