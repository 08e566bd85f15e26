using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Tests.Storage;

namespace Analytics.Actors.Tests.Node.History.Journal;

/// <summary>Runs the journal's conformance suite on PostgreSQL.</summary>
[Trait("Tier", "Component")]
[Collection(PostgreSqlTests.Name)]
public sealed class PostgreSqlHistoryJournalTests(PostgreSqlServer server) : HistoryJournalConformance
{
    private readonly string schema = server.NewSchema();

    protected override (string Provider, string ConnectionString) Reader => ("PostgreSQL.9.5", schema);

    // The password is not checked. It must pass through the HOCON configuration intact.
    private protected override StoreOptions Store => new() { Url = schema + """;Password='a"b\c${d}#e'""" };
}
