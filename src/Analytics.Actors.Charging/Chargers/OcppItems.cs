using System.Buffers;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using Analytics.Actors.Charging.Metering;
using Analytics.Actors.Charging.Ocpp;
using Analytics.Actors.Charging.Reliability;
using Analytics.Actors.Core.Charging.Reliability;
using Analytics.Actors.Core.Literals;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Records.Timestamps;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Core.Windows.Devices;
using Analytics.Actors.Core.Windows.Samples;

namespace Analytics.Actors.Charging.Chargers;

/// <summary>
/// Writes the items of the OCPP views, with the fields of the default topics. The instance is shared by all chargers of a shard.
/// </summary>
internal sealed class OcppItems(IReadOnlyList<TopicConfiguration> views) : ISampleFormat
{
    private static readonly JsonWriterOptions Writing =
        new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping, SkipValidation = true };
    private static readonly byte[] PhaseField = Encoding.UTF8.GetBytes(SampleLayout.PhaseField);
    private static readonly string[] PowerFields = ["energyKwh", "powerKw", "intervalKwh", "exportKwh"];
    private static readonly byte[][] PowerNames = Array.ConvertAll(PowerFields, Encoding.UTF8.GetBytes);

    private readonly ArrayBufferWriter<byte> buffer = new();
    private readonly TopicConfiguration[][] byView =
        [.. Enum.GetValues<OcppView>().Select(kind => views.Where(view => view.Ocpp == kind).ToArray())];

    public OcppReader Reader { get; } = new();

    /// <summary>The number of items produced so far.</summary>
    public long Count { get; private set; }

    public bool IncludesIdTag { get; } = views.Any(view => view.IncludesIdTag);

    public bool HasSessions { get; } = views.Any(view => view.Ocpp == OcppView.Sessions);

    public bool HasAvailability { get; } = views.Any(view => view.Ocpp == OcppView.Availability);

    public bool HasAttempts { get; } = views.Any(view => view.Ocpp == OcppView.Attempts);

    public long? OfflineAfterMs { get; } = views.Max(view => view.OfflineAfterMs);

    /// <summary>True if a view may combine several chargers into one station.</summary>
    public bool HasLookup { get; } = views.Any(view => view.Lookup is not null);

    public Reconciler Reconciler => field ??= new Reconciler(new MeteringLimits(
        byView[(int)OcppView.Power].Max(view => view.Grid?.KeyedSeries[0].Numbers?.Max) ?? OcppPresets.DefaultMaxPowerKw,
        byView[(int)OcppView.Power].DefaultIfEmpty(views[0]).Min(view => view.LatenessMs), AliveIntervalMs));

    /// <summary>
    /// The interval at which an idle gun is reported. It is at most 15 minutes, so that it never spans two periods in any time zone.
    /// </summary>
    public long AliveIntervalMs { get; } = views.Select(view => view.PeriodMs).OfType<long>().Append(15 * 60_000).Min();

    string[] ISampleFormat.Fields => PowerFields;

    private Utf8JsonWriter Writer => field ??= new Utf8JsonWriter(buffer, Writing);

    public void Power(string gun, in GridSample sample, in ItemOrigin origin, IDeviceOutput output)
    {
        DeviceSampleValues values = default;
        (values[0], values[1], values[2], values[3]) = (sample.Kwh, sample.Kw, sample.IntervalKwh, sample.ExportKwh);
        foreach (var view in byView[(int)OcppView.Power])
        {
            Count++;
            output.Emit(view, new DeviceSample(this, output.Device, GunName(view, gun, output), sample.TimeMs, sample.Phase, values), origin);
        }
    }

    ReadOnlySpan<byte> ISampleFormat.Write(scoped in DeviceSample sample)
    {
        var json = Begin(sample.Device);
        json.WriteString("gunNo"u8, sample.Key);
        json.WriteNumber("sendTime"u8, sample.TimeMs);
        for (var index = 0; index < PowerNames.Length; index++) WriteNumber(PowerNames[index], sample.Values[index]);
        if (sample.Phase != SamplePhase.None) json.WriteNumber(PhaseField, (int)sample.Phase);
        return Close();
    }

    public void Session(
        TransactionState transaction, EndedSession session, double energyKwh, LocalClock clock, in ItemOrigin origin, IDeviceOutput output)
    {
        var state = session.State;
        var id = transaction.Id.Length > 0 ? transaction.Id : FormattableString.Invariant($"{transaction.Gun}-{state.BeginMs}");
        foreach (var view in byView[(int)OcppView.Sessions])
        {
            var json = Begin(output.Device);
            json.WriteString("hostCode"u8, output.Device);
            json.WriteString("transactionSerialNo"u8, id);
            json.WriteString("gunNo"u8, GunName(view, transaction.Gun, output));
            WriteLocal("startChargeTime"u8, state.BeginMs, clock);
            WriteLocal("endChargeTime"u8, session.EndMs, clock);
            WriteLocal("sendTime"u8, session.EndMs, clock);
            if (output.IsDiverted)
            {
                json.WriteNumber("startMs"u8, state.BeginMs);
                json.WriteNumber("endMs"u8, session.EndMs);
            }

            WriteNumber("chargedEnergy"u8, Math.Round(energyKwh, 6));
            WriteNumber("exportedEnergy"u8, session.ExportKwh);
            WriteNumber("peakPower"u8, Math.Round(session.PeakKw, 3));
            if (session.ChargingMs is { } chargingMs) json.WriteNumber("chargingSeconds"u8, chargingMs / 1_000);
            if (state.HasLastSoc)
            {
                WriteNumber("beginSOC"u8, state.FirstSoc);
                WriteNumber("soc"u8, state.LastSoc);
            }

            if (state.ErrorCodes.Count > 0) WriteList("errorCodes"u8, state.ErrorCodes);
            if (!session.IsComplete) json.WriteBoolean("incomplete"u8, true);
            if (state.Warnings != 0) WriteList("warnings"u8, ChargerWarning.NamesOf(state.Warnings));
            if (transaction.StopReason.Length > 0) json.WriteString("stopReason"u8, transaction.StopReason);
            if (view.IncludesIdTag && transaction.IdTag.Length > 0) json.WriteString("idTag"u8, transaction.IdTag);
            End(view, origin, output);
        }
    }

    public void Status(string gun, string status, long timeMs, in ItemOrigin origin, IDeviceOutput output)
    {
        foreach (var view in byView[(int)OcppView.Status])
        {
            Begin(output.Device).WriteString("sendTime"u8, DateTime.UnixEpoch.AddMilliseconds(timeMs));
            WriteList("gunNo"u8, [GunName(view, gun, output)]);
            WriteList("hostCode"u8, [output.Device]);
            WriteList("status"u8, [status]);
            End(view, origin, output);
        }
    }

    public void Errors(IEnumerable<FaultState> faults, in ItemOrigin origin, IDeviceOutput output)
    {
        var active = faults.Where(fault => fault.Code.Length > 0).ToLookup(fault => fault.Gun.Length > 0, fault => fault.Code);
        foreach (var view in byView[(int)OcppView.Errors])
        {
            Begin(output.Device).WriteString("hostCode"u8, output.Device);
            WriteList("hostError"u8, active[false].Distinct().Order(StringComparer.Ordinal));
            WriteList("terminalError"u8, active[true].Distinct().Order(StringComparer.Ordinal));
            End(view, origin, output);
        }
    }

    public TopicConfiguration[] ViewsOf(OcppView kind) => byView[(int)kind];

    /// <summary>Writes an item. The result is valid until the next item is written.</summary>
    public ReadOnlySpan<byte> Availability(AvailabilityItem item, string gunName, IDeviceOutput output)
    {
        var json = Begin(output.Device);
        json.WriteString("gunNo"u8, gunName);
        json.WriteTime("asOf"u8, item.AsOfMs);
        json.WriteNumber("sequence"u8, item.Sequence);
        json.WriteIntervals(item.Intervals.Select(
            one => new TimelineInterval(one.StartMs, ReliabilityJson.NameOf(one.State), one.ErrorCodes, one.IsOnline)));
        if (item.UntilMs is { } untilMs) json.WriteTime("until"u8, untilMs);
        if (item.Basis is { } basis) json.WriteBasis(basis);
        if (item.IsStable) json.WriteBoolean("stable"u8, true);
        if (item.IsRemoved) json.WriteBoolean("removed"u8, true);
        return End();
    }

    /// <inheritdoc cref="Availability"/>
    public ReadOnlySpan<byte> Attempt(AttemptItem item, string gunName, IDeviceOutput output)
    {
        var json = Begin(output.Device);
        json.WriteString("gunNo"u8, gunName);
        if (item.Attempt is { } attempt) json.WriteAttempt(attempt);
        if (item.Counts is { } counts) json.WriteCounts(counts);
        if (item.IsCounted) json.WriteBoolean("counted"u8, true);
        if (item.IsWithdrawn) json.WriteBoolean("withdrawn"u8, true);
        if (item.IsRemoved) json.WriteBoolean("removed"u8, true);
        return End();
    }

    private static string GunName(TopicConfiguration view, string gun, IDeviceOutput output) =>
        view.Lookup is null ? gun : GunNames.AtSite(output.Device, gun);

    // The charger is part of every item, so that a dead letter of the item can be replayed.
    private Utf8JsonWriter Begin(string charger)
    {
        buffer.ResetWrittenCount();
        Writer.Reset();
        Writer.WriteStartObject();
        Writer.WriteString(OcppPresets.ChargerField, charger);
        return Writer;
    }

    private void End(TopicConfiguration view, in ItemOrigin origin, IDeviceOutput output) => output.Emit(view, End(), origin);

    private ReadOnlySpan<byte> End()
    {
        Count++;
        return Close();
    }

    private ReadOnlySpan<byte> Close()
    {
        Writer.WriteEndObject();
        Writer.Flush();
        return buffer.WrittenSpan;
    }

    // The shortest form of a double would show the binary error of a sum.
    private void WriteNumber(ReadOnlySpan<byte> name, double value)
    {
        if (Math.Abs(value) < 1e12) Writer.WriteNumber(name, DecimalNumber.Of(value));
    }

    private void WriteLocal(ReadOnlySpan<byte> name, long utcMs, LocalClock clock)
    {
        Span<byte> text = stackalloc byte[19];
        EventTime.FormatLocal(clock.ToLocalMs(utcMs), false, text);
        Writer.WriteString(name, text);
    }

    private void WriteList(ReadOnlySpan<byte> name, IEnumerable<string> values)
    {
        Writer.WriteStartArray(name);
        foreach (var value in values) Writer.WriteStringValue(value);
        Writer.WriteEndArray();
    }
}
