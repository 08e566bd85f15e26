using System.Globalization;
using Analytics.Actors.Engine.Checkpoints;

namespace Analytics.Actors.Storage;

/// <summary>
/// Stores the verdicts of <see cref="ISchemaVerdictStore"/> as routing rules. The rule <c>schema NAME known</c> stays. The rule
/// <c>schema NAME SLOT</c> holds the time of the verdict, and is deleted after the default retention of dead letters.
/// </summary>
internal static class SchemaVerdicts
{
    private const string Prefix = "schema ", Known = "known";
    private const long KeptMs = 14L * 24 * 3_600_000;

    /// <summary>Returns the verdict for a slot, and stores a new one if none covers the slot. Call this inside a transaction.</summary>
    public static async ValueTask<SchemaVerdict> DecideAsync(StoreSession session, string schema, long slot, bool isKnown)
    {
        await session.LockSchemaAsync(hasTimeout: false).ConfigureAwait(false);
        var prefix = $"{Prefix}{schema} ";
        var names = (await SourceQueries.ReadRulesAsync(session, prefix).ConfigureAwait(false)).Select(rule => rule.Name[prefix.Length..]).ToList();
        var stored = new SchemaVerdict(names.Remove(Known), names.Select(name => long.Parse(name, CultureInfo.InvariantCulture)).ToHashSet());
        if (stored.Covers(slot)) return stored;

        var nowMs = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();
        session.Add("DELETE FROM routing_rule WHERE name >= $1 AND name < $2 AND rule <> $3 AND rule < $4",
            Prefix, Prefix + '\u007f', Known, Time(nowMs - KeptMs));
        session.Add("INSERT INTO routing_rule (name, rule) VALUES ($1, $2)",
            prefix + (isKnown ? Known : slot.ToString(CultureInfo.InvariantCulture)), isKnown ? Known : Time(nowMs));
        return stored.With(slot, isKnown);
    }

    // A fixed width, so that times can be compared as text.
    private static string Time(long ms) => ms.ToString("D15", CultureInfo.InvariantCulture);
}
