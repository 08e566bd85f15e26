using System.Globalization;
using Analytics.Actors.Core.Configuration;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records.Timestamps;
using Analytics.Actors.Core.Windows.Grids;

namespace Analytics.Actors.Core.Windows.Validation;

/// <summary>
/// Counts the entries that a window skipped or adjusted, usually because of their time. These are warnings that need no immediate action. They ensure
/// that no data disappears silently.
/// </summary>
internal record struct WindowWarnings
{
    public const string TooOldKind = "older-than-ttl", MissingSeriesKind = "no-series", ErasedKind = "erased";

    /// <summary>The number of entries that were skipped because they had exceeded the topic's TTL on arrival.</summary>
    public int TooOld;

    /// <summary>The TTL that the entries in <see cref="TooOld"/> exceeded.</summary>
    public long TtlMs;

    /// <summary>The number of entries that were skipped because they are older than the stored data.</summary>
    public int Outdated;

    /// <summary>The number of entries whose time was too far in the future and was replaced by the current time.</summary>
    public int Ahead;

    /// <summary>The time of the last entry that was too old, outdated or ahead, in Unix milliseconds.</summary>
    public long OtherTimeMs;

    /// <summary>The number of entries that were superseded by another entry of the same record with the same time.</summary>
    public int Repeated;

    /// <summary>The local time of the first repeated entry, in milliseconds since 1970-01-01 00:00.</summary>
    public long RepeatedMs;

    /// <summary>The probable cause of the repeated times, if there is evidence for one.</summary>
    public string? RepeatedHint;

    /// <summary>The number of rows without keys and values.</summary>
    public int EmptyRows;

    /// <summary>The field that those rows lack: the topic's "keys", or its first series if it has no keys.</summary>
    public string? AbsentField;

    /// <summary>The number of rows with values outside the allowed range. See <see cref="NumberRules"/>.</summary>
    public int OutOfRange;

    /// <summary>The number of rows whose power appears to be in W instead of kW.</summary>
    public int OtherUnit;

    /// <summary>The values that suggest another unit.</summary>
    public string? UnitHint;

    /// <summary>The number of rows that share a period with another row. Only one row per period is kept.</summary>
    public int Finer;

    /// <summary>The period of that grid.</summary>
    public long PeriodMs;

    /// <summary>The <c>kind</c> to declare for those rows. See <see cref="SeriesHints.KindAdvice"/>.</summary>
    public string? KindAdvice;

    /// <summary>The source path of a series that only grows. See <see cref="CounterDetector"/>.</summary>
    public string? ProbableCounter;

    /// <summary>The number of probably partial items that replaced a full item. See <see cref="PartialUpdateCheck"/>.</summary>
    public int Partial;

    /// <summary>The fields that were lost when a partial item replaced its predecessor.</summary>
    public string? LostFields;

    /// <summary>Describes the topic's first row with a missing series. See <see cref="GridWindow.MissingSeries"/>.</summary>
    public string? MissingSeries;

    /// <summary>Items from which guns without a number were removed.</summary>
    public int NullKey;

    /// <summary>How a tariff's positions differ from the declaration: see <see cref="TariffPositions"/>.</summary>
    public string? OtherPositions;

    /// <summary>The data that a record has erased. See <see cref="OverwriteWarning"/>.</summary>
    public string? Erased;

    /// <summary>The number of records whose Kafka timestamp was missing, not in milliseconds, or too far ahead, so that a fallback was used.</summary>
    public int Timestamp;

    /// <summary>Counter readings that dropped or jumped once, that dropped for good, and that jumped beyond the series' <c>max</c> rate.</summary>
    public int CounterGlitches, CounterResets, CounterJumps;

    /// <summary>Items that a device holds because its lookup has no entry for it.</summary>
    public int Held;

    /// <summary>Steps of a counter that is updated much less often than it is reported.</summary>
    public int StaleCounter;

    /// <summary>Sessions that add to periods whose forecast labels were already final.</summary>
    public int LateSessions;

    // The following counters are bytes to keep the struct small. Each is at most 1, and there may be one struct per record.

    /// <summary>The number of records with an unknown station time zone. The topic's time zone is used instead.</summary>
    public byte UnknownZone;

    /// <summary>The number of records that introduced a station identified only by the record key.</summary>
    public byte IdOfKey;

    /// <summary>The number of records that introduced a station with a string id such as "1001.0".</summary>
    public byte IdAsFraction;

    /// <summary>Why a valid station event changed nothing.</summary>
    public readonly string SkipReason => TooOld > 0 ? "the record is older than the topic's ttl" : Outdated > 0 ? "the record is older than the stored data"
        : EmptyRows > 0 ? $"the record has no {AbsentField} and no values" : "the record did not change the window";

    /// <summary>Returns each warning that occurred: its machine-readable kind, its description for <see cref="Format"/>, and its count.</summary>
    public readonly IEnumerable<(string Kind, string What, int Count)> Describe(string station)
    {
        if (TooOld > 0) yield return (TooOldKind, $"older than the ttl of {DurationText.Of(TtlMs)} were skipped", TooOld);
        if (Outdated > 0) yield return ("outdated", "older than the stored data were skipped", Outdated);
        if (Ahead > 0) yield return ("time-ahead", "with a timestamp too far in the future were assigned the current time", Ahead);
        if (Repeated > 0)
            yield return ("repeated-time", $"were dropped in favor of another record with the same timestamp ({station} {FormatTime(RepeatedMs)})"
                + (RepeatedHint is null ? "" : $". {RepeatedHint}"), Repeated);
        if (EmptyRows > 0) yield return ("no-keys", $"with no {AbsentField} and no values were skipped", EmptyRows);
        if (OutOfRange > 0) yield return ("beyond", $"with numbers below \"min\" or above \"max\" were applied without those numbers ({station})", OutOfRange);
        if (OtherUnit > 0)
            yield return ("other-unit", $"with a power value that looks like W instead of kW, or like an error code, were applied ({station}: {UnitHint}). "
                + "Fix the value at the station. If all stations send such values, set \"scale\", \"none\" or \"max\" on the series", OtherUnit);
        if (Finer > 0)
            yield return ("finer", $"shared a period of {DurationText.Of(PeriodMs)} with another sample, and only the newest sample of the period is kept "
                + $"({station}). {KindAdvice}", Finer);
        if (ProbableCounter is not null)
            yield return ("probable-counter", $"continued the series {ProbableCounter}, which only grows and is probably a counter ({station}). "
                + "Set \"kind\": \"counter\" on the series, with \"aggregate\": \"rate\" to get power from energy", 1);
        if (Partial > 0)
            yield return ("partial",
                $"with fewer fields than the previous record were applied without {LostFields} ({station}). Set \"mode\": \"merge\" to keep those fields",
                Partial);
        if (MissingSeries is not null) yield return (MissingSeriesKind, $"had no {MissingSeries} ({station}; reported once)", 1);
        if (NullKey > 0)
            yield return ("null-key", $"had null in the list of connectors ({station}). Only that connector was dropped", NullKey);
        if (OtherPositions is not null) yield return ("tariff-positions", $"{OtherPositions} ({station})", 1);
        if (Erased is not null)
            yield return (ErasedKind, $"erased {Erased} from earlier records ({station}; reported once). Set \"mode\": \"merge\" to keep such data", 1);
        if (Timestamp > 0)
            yield return ("timestamp",
                "had a Kafka timestamp that is not a valid time in milliseconds. The unit was inferred, or the current time was used", Timestamp);
        if (CounterGlitches > 0)
            yield return ("counter-glitch", $"with a counter reading that the next reading contradicted were ignored ({station})", CounterGlitches);
        if (CounterResets > 0) yield return ("counter-reset", $"showed a counter that was reset ({station}). The drop was not counted", CounterResets);
        if (CounterJumps > 0)
            yield return ("counter-jump", $"showed a counter that jumped beyond its maximum rate ({station}). The jump was not counted", CounterJumps);
        if (Held > 0) yield return ("unknown-device", $"of a device without a lookup entry were held until the entry arrives ({station})", Held);
        if (StaleCounter > 0)
            yield return ("stale-counter", $"showed a counter that is updated less often than it is reported, so its growth counts too late ({station}). "
                + "Use power samples with \"kind\": \"gauge\" if the records have them", StaleCounter);
        if (LateSessions > 0)
            yield return ("late-session", $"had a session that began more than \"lateness\" ago, so any forecast scores and labels lack a part ({station}). "
                + "Set \"lateness\" to more than the longest session", LateSessions);
        if (UnknownZone > 0)
            yield return ("unknown-time-zone", "had a time zone that is not in the IANA database. The topic's time zone was used", UnknownZone);
        if (IdOfKey > 0) yield return ("id-of-key", "had no station id, so the record key was used (counted once per station)", IdOfKey);
        if (IdAsFraction > 0)
            yield return ("id-as-fraction", "introduced a station with a string id such as \"1001.0\", which is a different station from 1001", IdAsFraction);
    }

    /// <summary>True if entries with this kind of warning are skipped entirely.</summary>
    public static bool IsSkipped(string kind) => kind is TooOldKind or "outdated" or "no-keys";

    /// <summary>True if this kind of warning may call for a change to the pipeline.</summary>
    public static bool SuggestsConfigChange(string kind) =>
        kind is "other-unit" or "finer" or "probable-counter" or "partial" or "tariff-positions" or "late-session"
            or MissingSeriesKind or ErasedKind;

    private static string FormatTime(long localMs)
    {
        Span<byte> text = stackalloc byte[19];
        EventTime.FormatLocal(localMs, false, text);
        return System.Text.Encoding.ASCII.GetString(text[..16]);
    }

    /// <summary>Formats a warning as a sentence for users.</summary>
    public static string Format(long count, string what) => count == 1
        ? $"1 record {what}.".Replace(" were ", " was ", StringComparison.Ordinal)
        : string.Create(CultureInfo.InvariantCulture, $"{count:#,0} records {what}.");
}
