using System.Text.Json;
using Analytics.Actors.Core.Protocol;

namespace Analytics.Actors.Core.Charging.Reliability;

/// <summary>An item of the view <c>availability</c>. Its intervals replace the gun's timeline from the start of the first one.</summary>
/// <param name="AsOfMs">The last interval is known to last until this time.</param>
/// <param name="Sequence">Increases with each item of a charger.</param>
/// <param name="IsStable">True if modules are called although nothing has changed: an hour after an outage began or ended, or after a warm
/// start.</param>
/// <param name="IsRemoved">True if the gun no longer belongs to the station.</param>
internal sealed record AvailabilityItem(
    string Charger, string Gun, long AsOfMs, long Sequence, IReadOnlyList<GunInterval> Intervals, bool IsStable, bool IsRemoved)
{
    /// <summary>If set, the intervals replace the timeline only until this time.</summary>
    public long? UntilMs { get; init; }

    /// <summary>Null if the item does not change it.</summary>
    public UptimeBasis? Basis { get; init; }
}

/// <summary>An item of the view <c>attempts</c>.</summary>
/// <param name="Attempt">Null if the item only announces the gun.</param>
/// <param name="IsWithdrawn">True if a later message has changed the attempt, which was sent earlier.</param>
/// <param name="IsRemoved">True if the gun no longer belongs to the station.</param>
internal sealed record AttemptItem(string Charger, string Gun, ChargeAttempt? Attempt, bool IsWithdrawn, bool IsRemoved)
{
    /// <summary>The daily counts that the gun brings along from its charger's own station, or null.</summary>
    public GunAttempts? Counts { get; init; }

    /// <summary>True if the <see cref="Counts"/> of an earlier item include the attempt. A release that ignores both counts it.</summary>
    public bool IsCounted { get; init; }
}

/// <summary>
/// Writes and reads the JSON of intervals and attempts. Module inputs and the items from a charger to its station have the same fields.
/// </summary>
internal static class ReliabilityJson
{
    private static readonly string[] States = Array.ConvertAll(Enum.GetNames<Availability>(), JsonNamingPolicy.KebabCaseLower.ConvertName);
    private static readonly string[] Failures = Array.ConvertAll(
        Enum.GetNames<AttemptFailure>(), JsonNamingPolicy.KebabCaseLower.ConvertName);

    private static readonly string[] Sources = Array.ConvertAll(Enum.GetNames<LimitSource>(), name => name.ToLowerInvariant());

    /// <summary>The field that turns any item into the removal of its gun.</summary>
    public static ReadOnlySpan<byte> Removed => "\"removed\":true"u8;

    public static string NameOf(Availability state) => States[(int)state];

    public static Availability StateOf(string? name) => (Availability)Math.Max(0, Array.IndexOf(States, name));

    public static string NameOf(AttemptFailure failure) => Failures[(int)failure];

    public static string NameOf(LimitSource source) => Sources[(int)source];

    public static void WriteBasis(this Utf8JsonWriter json, UptimeBasis basis)
    {
        json.WriteStartObject("basis"u8);
        json.WriteNumber("offlineAfterMs"u8, basis.OfflineAfterMs);
        json.WriteString("source"u8, NameOf(basis.Source));
        json.WriteStartObject("warnings"u8);
        foreach (var warning in basis.Warnings) json.WriteNumber(warning.Kind, warning.TimeMs);
        json.WriteEndObject();
        json.WriteEndObject();
    }

    public static void WriteTime(this Utf8JsonWriter json, ReadOnlySpan<byte> name, long timeMs) =>
        json.WriteString(name, DateTime.UnixEpoch.AddTicks(timeMs * TimeSpan.TicksPerMillisecond));

    public static void WriteIntervals(this Utf8JsonWriter json, IEnumerable<TimelineInterval> intervals)
    {
        json.WriteStartArray("intervals"u8);
        foreach (var interval in intervals)
        {
            json.WriteStartObject();
            json.WriteTime("start"u8, interval.StartMs);
            json.WriteString("state"u8, interval.State);
            if (interval.IsOnline) json.WriteBoolean("online"u8, true);
            if (interval.ErrorCodes.Count > 0) json.WriteErrorCodes(interval.ErrorCodes);
            json.WriteEndObject();
        }

        json.WriteEndArray();
    }

    /// <summary>Writes the fields of an attempt, apart from its gun.</summary>
    public static void WriteAttempt(this Utf8JsonWriter json, ChargeAttempt attempt)
    {
        json.WriteTime("start"u8, attempt.StartMs);
        json.WriteTime("end"u8, attempt.EndMs);
        json.WriteBoolean("succeeded"u8, attempt.Failure == AttemptFailure.None);
        if (attempt.Failure != AttemptFailure.None) json.WriteString("reason"u8, NameOf(attempt.Failure));
        if (attempt.HasKwh) json.WriteNumber("energyKwh"u8, attempt.Kwh);
        json.WriteErrorCodes(attempt.ErrorCodes);
    }

    public static void WriteCounts(this Utf8JsonWriter json, GunAttempts counts)
    {
        json.WriteStartObject("counts"u8);
        json.WriteNumber("firstDay"u8, counts.FirstDay);
        json.WriteDays(counts);
        json.WriteEndObject();
    }

    /// <summary>Writes the lists with the number of attempts and of failures per day.</summary>
    public static void WriteDays(this Utf8JsonWriter json, GunAttempts gun)
    {
        foreach (var (name, counts) in (ReadOnlySpan<(string, IList<int>)>)[("attempts", gun.Attempts), ("failed", gun.Failed)])
        {
            json.WriteStartArray(name);
            foreach (var count in counts) json.WriteNumberValue(count);
            json.WriteEndArray();
        }
    }

    public static void WriteErrorCodes(this Utf8JsonWriter json, IEnumerable<string> codes)
    {
        json.WriteStartArray("errorCodes"u8);
        foreach (var code in codes) json.WriteStringValue(code);
        json.WriteEndArray();
    }

    public static AvailabilityItem ReadAvailability(ReadOnlyMemory<byte> item)
    {
        using var document = JsonDocument.Parse(item);
        var json = document.RootElement;
        List<GunInterval> intervals =
        [
            .. json.GetProperty("intervals"u8).EnumerateArray().Select(interval => new GunInterval
            {
                StartMs = TimeOf(interval, "start"u8), State = (Availability)IndexOf(States, interval, "state"u8),
                ErrorCodes = { ErrorCodesOf(interval) },
                IsOnline = Has(interval, "online"u8),
            }),
        ];
        return new AvailabilityItem(
            TextOf(json, "charger"u8), TextOf(json, "gunNo"u8), TimeOf(json, "asOf"u8), json.GetProperty("sequence"u8).GetInt64(),
            intervals, Has(json, "stable"u8), Has(json, "removed"u8))
        {
            UntilMs = Has(json, "until"u8) ? TimeOf(json, "until"u8) : null,
            Basis = json.TryGetProperty("basis"u8, out var basis) ? ReadBasis(basis) : null,
        };
    }

    public static AttemptItem ReadAttempt(ReadOnlyMemory<byte> item)
    {
        using var document = JsonDocument.Parse(item);
        var json = document.RootElement;
        var gun = TextOf(json, "gunNo"u8);
        var attempt = !Has(json, "start"u8) ? null
            : new ChargeAttempt { Gun = gun, StartMs = TimeOf(json, "start"u8), EndMs = TimeOf(json, "end"u8), ErrorCodes = { ErrorCodesOf(json) } };
        if (Has(json, "reason"u8)) attempt!.Failure = (AttemptFailure)IndexOf(Failures, json, "reason"u8);
        if (json.TryGetProperty("energyKwh"u8, out var kwh)) attempt!.Kwh = kwh.GetDouble();
        return new AttemptItem(TextOf(json, "charger"u8), gun, attempt, Has(json, "withdrawn"u8), Has(json, "removed"u8))
        {
            Counts = json.TryGetProperty("counts"u8, out var counts) ? ReadCounts(counts) : null, IsCounted = Has(json, "counted"u8),
        };
    }

    private static GunAttempts ReadCounts(JsonElement json) => new()
    {
        FirstDay = json.GetProperty("firstDay"u8).GetInt32(),
        Attempts = { json.GetProperty("attempts"u8).EnumerateArray().Select(count => count.GetInt32()) },
        Failed = { json.GetProperty("failed"u8).EnumerateArray().Select(count => count.GetInt32()) },
    };

    private static UptimeBasis ReadBasis(JsonElement json) => new()
    {
        OfflineAfterMs = json.GetProperty("offlineAfterMs"u8).GetInt64(),
        Source = (LimitSource)IndexOf(Sources, json, "source"u8),
        Warnings =
        {
            json.GetProperty("warnings"u8).EnumerateObject()
                .Select(kind => new UptimeWarning { Kind = kind.Name, TimeMs = kind.Value.GetInt64() }),
        },
    };

    private static bool Has(JsonElement json, ReadOnlySpan<byte> name) => json.TryGetProperty(name, out _);

    private static string TextOf(JsonElement json, ReadOnlySpan<byte> name) => json.GetProperty(name).GetString()!;

    private static long TimeOf(JsonElement json, ReadOnlySpan<byte> name) =>
        json.GetProperty(name).GetDateTimeOffset().ToUnixTimeMilliseconds();

    private static int IndexOf(string[] names, JsonElement json, ReadOnlySpan<byte> name) =>
        Math.Max(0, Array.IndexOf(names, TextOf(json, name)));

    private static IEnumerable<string> ErrorCodesOf(JsonElement json) =>
        json.TryGetProperty("errorCodes"u8, out var codes) ? codes.EnumerateArray().Select(code => code.GetString()!) : [];
}
