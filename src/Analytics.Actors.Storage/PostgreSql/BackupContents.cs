using System.Text.RegularExpressions;

namespace Analytics.Actors.Storage.PostgreSql;

/// <summary>
/// Selects the entries of a backup that belong to the store. A role can dump more than it may drop and create, such as extensions, publications,
/// default privileges and an administrator's functions.
/// </summary>
internal static class BackupContents
{
    // Every release has these tables. One of the names alone is too common.
    private static readonly string[] StoreTables = ["store", "shard", "outbox"];

    // These entries are restored whoever owns them, because two roles may have created the store's tables.
    private static readonly string[] TableKinds =
        ["TABLE", "TABLE DATA", "DEFAULT", "INDEX", "CONSTRAINT", "FK CONSTRAINT", "SEQUENCE", "SEQUENCE OWNED BY", "SEQUENCE SET"];

    /// <param name="lines">The output of <c>pg_restore --list</c>, whose entries read "ID; OID OID KIND SCHEMA NAME OWNER".</param>
    /// <returns>The lines for <c>--use-list</c>, or null if the backup has no store that a node would find.</returns>
    public static List<string>? Select(IReadOnlyList<string> lines, BackupServer server)
    {
        foreach (var schema in server.StoreSchemas)
        {
            var entries = EntriesIn(schema, lines);
            if (!StoreTables.All(table => OwnerOf(table, entries) is not null)) continue;
            List<string> owners = [OwnerOf(StoreTables[0], entries)!, .. server.Roles];
            var needed = entries.Where(entry => entry.BelongsToTable || owners.Exists(entry.IsOwnedBy));
            var creation = EntriesIn("-", lines).Where(entry => entry.Kind == "SCHEMA" && entry.Names(schema) && !server.Schemas.Contains(schema));
            return [.. creation.Concat(needed).Select(entry => entry.Line)];
        }
        return null;
    }

    private static string? OwnerOf(string table, List<ListEntry> entries) =>
        entries.Find(entry => entry.Kind == "TABLE" && entry.Names(table))?.NameAndOwner[(table.Length + 1)..];

    private static List<ListEntry> EntriesIn(string schema, IReadOnlyList<string> lines)
    {
        var pattern = new Regex($@"^\d+; \d+ \d+ ([A-Z ]+?) {Regex.Escape(schema)} (.*)$");
        return [.. lines.Select(line => pattern.Match(line)).Where(match => match.Success)
            .Select(match => new ListEntry(match.Value, match.Groups[1].Value, match.Groups[2].Value))];
    }

    private sealed record ListEntry(string Line, string Kind, string NameAndOwner)
    {
        public bool BelongsToTable => TableKinds.Contains(Kind) || (Kind == "ACL" && (Names("TABLE") || Names("SEQUENCE")));

        public bool IsOwnedBy(string role) => NameAndOwner.EndsWith($" {role}", StringComparison.Ordinal);

        public bool Names(string name) => NameAndOwner.StartsWith($"{name} ", StringComparison.Ordinal);
    }
}
