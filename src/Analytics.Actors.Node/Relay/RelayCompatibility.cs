using System.Reflection;
using System.Security.Cryptography;
using System.Text;
using Analytics.Actors.Core.Checkpoints;
using Analytics.Actors.Core.Relay;
using Analytics.Actors.Core.Routing;

namespace Analytics.Actors.Node.Relay;

/// <summary>
/// Describes everything outside the stored configuration that affects how a node splits a record, with one value per line. Two nodes relay for each
/// other only if their descriptions are equal, so a relayed run holds the events that the receiver would have computed itself.
/// </summary>
internal static class RelayCompatibility
{
    private static readonly string Program =
        typeof(RelayCompatibility).Assembly.GetCustomAttribute<AssemblyInformationalVersionAttribute>()!.InformationalVersion;

    public static string Describe(ShardSettings settings, IEnumerable<RoutingRule> skipRules, bool hasSchemaRegistry, bool hasTraces) =>
        FormattableString.Invariant($"""
            relay protocol {RelayCodec.Version}
            version {Program}
            store {settings.StoreId}
            group {settings.Group}
            shards {settings.ShardCount}
            maxRecordBytes {settings.RecordBytesMax}
            skipped records {Digest(skipRules)}
            schema registry {(hasSchemaRegistry ? "on" : "off")}
            traces {(hasTraces ? "on" : "off")}
            """).ReplaceLineEndings("\n");

    /// <summary>Returns the first line in which two descriptions differ, or null if they are equal.</summary>
    public static (string Own, string Other)? FindDifference(string own, string other)
    {
        if (own == other) return null;
        var (ownLines, otherLines) = (own.Split('\n'), other.Split('\n'));
        var same = ownLines.Zip(otherLines).TakeWhile(pair => pair.First == pair.Second).Count();
        return (ownLines.ElementAtOrDefault(same) ?? "", otherLines.ElementAtOrDefault(same) ?? "");
    }

    private static string Digest(IEnumerable<RoutingRule> rules)
    {
        var text = string.Join('\n', rules.Select(rule => $"{rule.Name}={rule.Rule}").Order(StringComparer.Ordinal));
        return text.Length == 0 ? "none" : Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(text)), 0, 16);
    }
}
