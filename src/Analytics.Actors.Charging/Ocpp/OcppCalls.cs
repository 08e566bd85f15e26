using System.Text.Json;

namespace Analytics.Actors.Charging.Ocpp;

/// <summary>
/// Reads what availability and attempts need from the calls and results that no other view uses. An invalid field counts as absent.
/// </summary>
internal static class OcppCalls
{
    private const double IntervalMaxSeconds = 7 * 86_400;

    // The calls of OCPP 1.6, 2.0.1 and 2.1 that only a charger sends, and DataTransfer, which backends rarely send. The views' own
    // actions and all names that end in Notification are left out.
    private static readonly byte[][] ChargerCalls = Array.ConvertAll<string, byte[]>(
    [
        "Authorize", "BatterySwap", "ClearedChargingLimit", "ClosePeriodicEventStream", "DataTransfer", "Get15118EVCertificate",
        "GetCertificateChainStatus", "GetCertificateStatus", "NotifyChargingLimit", "NotifyCustomerInformation", "NotifyDERAlarm",
        "NotifyDERStartStop", "NotifyDisplayMessages", "NotifyEVChargingNeeds", "NotifyEVChargingSchedule", "NotifyMonitoringReport",
        "NotifyPeriodicEventStream", "NotifyPriorityCharging", "NotifyReport", "NotifySettlement", "OpenPeriodicEventStream",
        "PullDynamicScheduleUpdate", "ReportChargingProfiles", "ReportDERControl", "ReservationStatusUpdate", "SignCertificate",
        "VatNumberValidation",
    ], System.Text.Encoding.UTF8.GetBytes);

    public static bool IsFromCharger(ReadOnlySpan<byte> action)
    {
        foreach (var known in ChargerCalls)
            if (action.SequenceEqual(known)) return true;
        return action.EndsWith("Notification"u8);
    }

    public static bool IsRemoteStart(ReadOnlySpan<byte> action) =>
        action.SequenceEqual("RemoteStartTransaction"u8) || action.SequenceEqual("RequestStartTransaction"u8);

    /// <param name="reader">A reader at the action of the call.</param>
    public static int? GunOfRemoteStart(Utf8JsonReader reader)
    {
        try
        {
            if (!reader.Read() || reader.TokenType != JsonTokenType.StartObject) return null;
            while (reader.NextField(out var name))
            {
                if (name.StartsWith("connector"u8) || name.StartsWith("evse"u8)) return reader.GunNumber();
                reader.Skip();
            }

            return null;
        }
        catch (Exception cause) when (cause is JsonException or InvalidOperationException or OcppFormatException)
        {
            return null;
        }
    }

    /// <summary>Returns the heartbeat interval that <c>ChangeConfiguration</c> or <c>SetVariables</c> sets, or 0.</summary>
    /// <param name="reader">A reader at the action of the call.</param>
    public static long HeartbeatOf(Utf8JsonReader reader)
    {
        try
        {
            var isInterval = false;
            var seconds = double.NaN;
            while (reader.Read())
            {
                var isValue = reader.TokenType == JsonTokenType.PropertyName
                    && (reader.ValueSpan.EndsWith("value"u8) || reader.ValueSpan.EndsWith("Value"u8));
                if (isValue && reader.Read()) seconds = OcppValues.Number(reader.Scalar());
                isInterval |= reader.TokenType == JsonTokenType.String
                    && System.Text.Ascii.EqualsIgnoreCase(reader.ValueSpan, "HeartbeatInterval"u8);
                // The payload, or an element of its list, holds one setting.
                if (reader.TokenType != JsonTokenType.EndObject || reader.CurrentDepth > 3) continue;
                if (isInterval) return IntervalMsOf(seconds);
                seconds = double.NaN;
            }

            return 0;
        }
        catch (Exception cause) when (cause is JsonException or InvalidOperationException)
        {
            return 0;
        }
    }

    private static long IntervalMsOf(double seconds) => seconds is >= 1 and <= IntervalMaxSeconds ? (long)(seconds * 1_000) : 0;

    /// <summary>The fields of the results of <c>BootNotification</c> and of the calls that contain an id.</summary>
    internal struct ResultFields
    {
        private double intervalSeconds;

        /// <summary>Null if the result has no status.</summary>
        public bool? IsRefused { get; private set; }

        public bool RejectsId { get; private set; }

        /// <summary>The interval of a boot notification that is not accepted is the delay before its retry.</summary>
        public readonly long HeartbeatMs => IsRefused == true ? 0 : IntervalMsOf(intervalSeconds);

        /// <summary>Reads the value of a field. Any other field is skipped.</summary>
        public void Read(ref Utf8JsonReader reader, scoped ReadOnlySpan<byte> name)
        {
            if (name.SequenceEqual("interval"u8)) intervalSeconds = OcppValues.Number(reader.Scalar());
            else if (name.SequenceEqual("status"u8)) IsRefused = IsRefusal(ref reader);
            else if (reader.TokenType == JsonTokenType.StartObject && IsIdInfo(name)) ReadIdInfo(ref reader);
            else reader.Skip();
        }

        private void ReadIdInfo(ref Utf8JsonReader reader)
        {
            while (reader.NextField(out var name))
            {
                if (name.SequenceEqual("status"u8)) RejectsId = IsRefusal(ref reader);
                else reader.Skip();
            }
        }

        private static bool IsIdInfo(ReadOnlySpan<byte> name) =>
            name.SequenceEqual("idTagInfo"u8) || name.SequenceEqual("idTokenInfo"u8)
            || name.SequenceEqual("id_tag_info"u8) || name.SequenceEqual("id_token_info"u8);

        private static bool IsRefusal(ref Utf8JsonReader reader)
        {
            var isText = reader.TokenType == JsonTokenType.String;
            reader.Skip();
            return isText && !System.Text.Ascii.EqualsIgnoreCase(reader.ValueSpan, "Accepted"u8);
        }
    }
}
