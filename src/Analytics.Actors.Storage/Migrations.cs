using System.Text.RegularExpressions;

namespace Analytics.Actors.Storage;

/// <summary>
/// One step of the schema, for all databases: the types are those of <see cref="SqlValue"/> and a few more, for which each has a word of its own. A
/// released step never changes; a change is a new step.
/// </summary>
internal sealed partial record Migration(int Number, string Name, string Sql)
{
    private static readonly Dictionary<string, (string Sqlite, string PostgreSql)> Words = new()
    {
        ["Small"] = ("INTEGER", "smallint"), ["Integer"] = ("INTEGER", "integer"), ["Long"] = ("INTEGER", "bigint"),
        ["Boolean"] = ("INTEGER", "boolean"), ["false"] = ("0", "false"), ["Real"] = ("REAL", "double precision"),
        ["Counter"] = ("INTEGER PRIMARY KEY AUTOINCREMENT", "bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY"),
        ["Moment"] = ("TEXT", "timestamptz"), ["now()"] = ("(strftime('%Y-%m-%dT%H:%M:%SZ', 'now'))", "now()"),
        ["Text"] = ("TEXT", "text"),
        // Plain ASCII, which is to have one order everywhere.
        ["Name"] = ("TEXT", "text COLLATE \"C\""),
        // Ids of stations, and what quotes them, may contain U+0000, which PostgreSQL's text cannot hold. Bytes sort as SQLite's text does.
        ["Key"] = ("TEXT", "bytea"), ["Bytes"] = ("BLOB", "bytea"),
    };

    /// <summary>Its statements as SQLite has them.</summary>
    public string Sqlite => In(word => word.Sqlite, isSmall => isSmall ? ") STRICT, WITHOUT ROWID" : ") STRICT");

    /// <summary>And as PostgreSQL does.</summary>
    public string PostgreSql => In(word => word.PostgreSql, _ => ")");

    /// <summary>The tables that it makes.</summary>
    public IEnumerable<string> Tables => CreatedTable().Matches(Sql).Select(table => table.Groups[1].Value);

    private string In(Func<(string Sqlite, string PostgreSql), string> database, Func<bool, string> tableEnd) =>
        TableEnd().Replace(Word().Replace(Sql, word => database(Words[word.Value])), end => tableEnd(end.Groups[1].Success));

    [GeneratedRegex(@"\b(Small|Integer|Long|Boolean|false|Real|Counter|Moment|Text|Name|Key|Bytes)\b|now\(\)")]
    private static partial Regex Word();

    [GeneratedRegex(@"(?<=^ *)\)( WITHOUT ROWID)?", RegexOptions.Multiline)]
    private static partial Regex TableEnd();

    [GeneratedRegex(@"\bCREATE TABLE (\w+)")]
    private static partial Regex CreatedTable();
}

/// <summary>
/// The schema's history, one numbered list. Steps that a database lacks are applied in order, in one transaction, under a
/// lock that keeps other nodes from doing the same; <c>schema_version</c> tells what has been applied and by which binary.
/// </summary>
internal static class Migrations
{
    public static readonly IReadOnlyList<Migration> All =
    [
        new(1, "checkpoints",
            // The entity table keeps its rowid: with states of a kilobyte and more, updates of rows stored inside a
            // primary key's tree (WITHOUT ROWID) were measured to be four times slower. Small rows are better off in it.
            Sql: """
                CREATE TABLE store (
                    id              Integer PRIMARY KEY CHECK (id = 1),
                    store_id        Text    NOT NULL,
                    consumer_group  Text    NOT NULL,
                    shard_count     Integer NOT NULL
                );

                -- One row per shard from the beginning, so that a takeover is one UPDATE.
                CREATE TABLE shard (
                    shard       Integer PRIMARY KEY,
                    epoch       Long    NOT NULL,
                    checkpoint  Long    NOT NULL,
                    owner       Text    NOT NULL,
                    released    Boolean NOT NULL,
                    state       Bytes   NOT NULL
                );

                CREATE TABLE entity (
                    shard  Integer NOT NULL,
                    kind   Small   NOT NULL,
                    key    Key     NOT NULL,
                    state  Bytes   NOT NULL,
                    PRIMARY KEY (shard, kind, key)
                );

                CREATE TABLE position (
                    shard              Integer NOT NULL,
                    topic              Name    NOT NULL,
                    partition          Integer NOT NULL,
                    next_offset        Long    NOT NULL,
                    last_timestamp_ms  Long    NOT NULL,
                    last_checksum      Long    NOT NULL,
                    PRIMARY KEY (shard, topic, partition)
                ) WITHOUT ROWID;

                -- applied_hash holds 64 bits, read as unsigned.
                CREATE TABLE mark (
                    shard            Integer NOT NULL,
                    log_topic        Name    NOT NULL,
                    log_partition    Integer NOT NULL,
                    source           Name    NOT NULL,
                    highest_offset   Long    NOT NULL,
                    highest_index    Integer NOT NULL,
                    highest_ordinal  Integer NOT NULL,
                    applied_count    Long    NOT NULL,
                    applied_hash     Long    NOT NULL,
                    PRIMARY KEY (shard, log_topic, log_partition, source)
                ) WITHOUT ROWID;

                -- headers: a JSON list of name, value, name, value.
                CREATE TABLE outbox (
                    shard         Integer NOT NULL,
                    topic         Name    NOT NULL,
                    partition     Integer NOT NULL,
                    sequence      Long    NOT NULL,
                    key           Bytes,
                    value         Bytes   NOT NULL,
                    headers       Text    NOT NULL,
                    timestamp_ms  Long    NOT NULL,
                    PRIMARY KEY (shard, topic, partition, sequence)
                );

                CREATE TABLE source (
                    topic            Name    NOT NULL,
                    partition        Integer NOT NULL,
                    partition_count  Integer NOT NULL,
                    incarnation      Integer NOT NULL,
                    gap_from         Long    NOT NULL,
                    gap_to           Long    NOT NULL,
                    gap_reason       Text    NOT NULL,
                    PRIMARY KEY (topic, partition)
                ) WITHOUT ROWID;
                """),
        new(2, "routing rules",
            Sql: """
                CREATE TABLE routing_rule (
                    name  Name PRIMARY KEY,
                    rule  Text NOT NULL
                ) WITHOUT ROWID
                """),
        new(3, "dead letters",
            // The bytes stand last, so that a list does not read through them.
            Sql: """
                CREATE TABLE dead_letter (
                    shard                Integer NOT NULL,
                    number               Long    NOT NULL,
                    topic                Name    NOT NULL,
                    partition            Integer NOT NULL,
                    incarnation          Integer NOT NULL,
                    record_offset        Long    NOT NULL,
                    item_index           Integer NOT NULL,
                    station              Key     NOT NULL,
                    reason               Name    NOT NULL,
                    detail               Key     NOT NULL,
                    form                 Small   NOT NULL,
                    record_timestamp_ms  Long    NOT NULL,
                    time_ms              Long    NOT NULL,
                    length               Long    NOT NULL,
                    checksum             Long    NOT NULL,
                    replay_of_shard      Integer,
                    replay_of_number     Long,
                    state                Small   NOT NULL,
                    changed_by           Text    NOT NULL,
                    changed_ms           Long    NOT NULL,
                    bytes                Bytes   NOT NULL,
                    PRIMARY KEY (shard, number)
                );

                CREATE INDEX dead_letter_time ON dead_letter (time_ms, shard, number);
                """),
        new(4, "positions",
            // The committed position of a source partition with the record before it, as a shard's positions have them.
            Sql: """
                ALTER TABLE source ADD COLUMN next_offset Long NOT NULL DEFAULT -1;
                ALTER TABLE source ADD COLUMN last_timestamp_ms Long NOT NULL DEFAULT -1;
                ALTER TABLE source ADD COLUMN last_checksum Long NOT NULL DEFAULT 0;
                ALTER TABLE source ADD COLUMN is_wanted Boolean NOT NULL DEFAULT false;
                ALTER TABLE source ADD COLUMN gap_at_ms Long NOT NULL DEFAULT -1;
                ALTER TABLE position ADD COLUMN incarnation Integer NOT NULL DEFAULT 0;
                """),
        new(5, "earlier runs",
            // What a renewed store remembers of the outputs that it wrote under an earlier id: where each run ends. A row with
            // an empty topic tells of an id under which nothing was written.
            Sql: """
                CREATE TABLE earlier_run (
                    store_id       Name    NOT NULL,
                    shard          Integer NOT NULL,
                    topic          Name    NOT NULL,
                    partition      Integer NOT NULL,
                    next_sequence  Long    NOT NULL,
                    PRIMARY KEY (store_id, shard, topic, partition)
                ) WITHOUT ROWID
                """),
        new(6, "cluster",
            // What nodes tell of themselves. superseded: sessions that another process of the same id took the row from, the
            // newest first, so that none of them takes it back.
            Sql: """
                CREATE TABLE cluster_node (
                    node                   Name    PRIMARY KEY,
                    session                Text    NOT NULL,
                    superseded             Text    NOT NULL DEFAULT '',
                    address                Text    NOT NULL,
                    version                Text    NOT NULL,
                    roles                  Text    NOT NULL,
                    state                  Small   NOT NULL,
                    started_ms             Long    NOT NULL,
                    shards                 Integer NOT NULL,
                    records_per_second     Real    NOT NULL,
                    calls_running          Integer NOT NULL,
                    cpu_share              Real    NOT NULL,
                    memory_bytes           Long    NOT NULL,
                    configuration_version  Long    NOT NULL,
                    seen_ms                Long    NOT NULL
                ) WITHOUT ROWID;

                CREATE TABLE cluster_event (
                    number       Counter,
                    at_ms        Long NOT NULL,
                    kind         Text NOT NULL,
                    node         Text NOT NULL,
                    shard        Integer,
                    duration_ms  Long,
                    ordered_by   Key  NOT NULL,
                    detail       Key  NOT NULL
                );
                """),
        new(7, "configuration",
            // Versions of the pipeline, and per source partition and life what routers may process, and from which offset on by
            // which version.
            Sql: """
                CREATE TABLE configuration (
                    number      Long PRIMARY KEY,
                    text        Text NOT NULL,
                    applied_by  Text NOT NULL,
                    applied_ms  Long NOT NULL,
                    comment     Text NOT NULL
                );

                CREATE TABLE source_grant (
                    topic        Name    NOT NULL,
                    partition    Integer NOT NULL,
                    incarnation  Integer NOT NULL,
                    granted      Long    NOT NULL,
                    PRIMARY KEY (topic, partition, incarnation)
                ) WITHOUT ROWID;

                CREATE TABLE rules_from (
                    topic        Name    NOT NULL,
                    partition    Integer NOT NULL,
                    incarnation  Integer NOT NULL,
                    version      Long    NOT NULL,
                    from_offset  Long    NOT NULL,
                    PRIMARY KEY (topic, partition, incarnation, version)
                ) WITHOUT ROWID;
                """),
        new(8, "membership",
            // How nodes reach each other as members of one Akka cluster, and which cluster that is. A node that says nothing of it
            // (protocol 0) is placed by Kafka's consumer group, so the two cannot run side by side.
            Sql: """
                ALTER TABLE cluster_node ADD COLUMN protocol Integer NOT NULL DEFAULT 0;
                ALTER TABLE cluster_node ADD COLUMN member Text NOT NULL DEFAULT '';
                ALTER TABLE cluster_node ADD COLUMN certificate Text NOT NULL DEFAULT '';
                ALTER TABLE cluster_node ADD COLUMN cluster Text NOT NULL DEFAULT '';
                ALTER TABLE cluster_node ADD COLUMN has_brokers Boolean NOT NULL DEFAULT false;
                ALTER TABLE cluster_node ADD COLUMN removed Text NOT NULL DEFAULT '';

                CREATE TABLE cluster_founder (
                    id              Integer PRIMARY KEY CHECK (id = 1),
                    cluster         Text    NOT NULL,
                    lease_owner     Text    NOT NULL,
                    lease_until_ms  Long    NOT NULL
                );

                INSERT INTO cluster_founder (id, cluster, lease_owner, lease_until_ms) VALUES (1, '', '', 0);
                """),
        new(9, "readers",
            // Every shard has its own position in every source. Of a store whose sources routers have read, next_offset in source says up
            // to where they had committed, and source_grant how far they may have come; nothing is written there any more. rules: the
            // version of the configuration that a commit has to know at least. Owners of before can commit nothing from here on.
            Sql: """
                ALTER TABLE shard ADD COLUMN rules Long NOT NULL DEFAULT 0;
                ALTER TABLE source ADD COLUMN topic_id Text NOT NULL DEFAULT '';
                UPDATE shard SET epoch = epoch + 1;
                """),
        new(10, "waves",
            // Under versions of the configuration from before, the results of modules came back through Kafka to those that depend on them.
            Sql: """
                ALTER TABLE configuration ADD COLUMN waves Boolean NOT NULL DEFAULT false;
                UPDATE shard SET epoch = epoch + 1;
                """),
        new(11, "letters of stations",
            // Who asks why a station has nothing wants its newest letters, of perhaps hundreds of thousands.
            Sql: "CREATE INDEX IF NOT EXISTS dead_letter_station ON dead_letter (station, time_ms, shard, number)"),
        new(12, "outputs that share a row",
            // See OutboxRows. The other name fails every statement of a node from before that comes back: it would take a row for one output.
            Sql: """
                ALTER TABLE outbox RENAME COLUMN sequence TO last_sequence;
                ALTER TABLE outbox ADD COLUMN earlier_count Integer NOT NULL DEFAULT 0;
                ALTER TABLE outbox ADD COLUMN earlier Bytes;
                """),
    ];

    /// <summary>The step since which a store remembers its earlier ids.</summary>
    public const int EarlierRuns = 5;

    /// <summary>The last step that waits until no node of before runs: such a one would do some of the work twice, or fail at it.</summary>
    public const int Alone = 12;

    /// <summary>The step since which nodes tell of themselves.</summary>
    public const int ClusterNodes = 6;

    /// <summary>The schema version that this binary reads and writes.</summary>
    public static int Latest => All[^1].Number;

    /// <summary>The table that the steps are recorded in; it must exist before the first one can be.</summary>
    public static readonly Migration VersionTable = new(0, "schema_version",
        Sql: """
            CREATE TABLE IF NOT EXISTS schema_version (
                version     Integer PRIMARY KEY,
                name        Text    NOT NULL,
                applied_by  Text    NOT NULL,
                applied_at  Moment  NOT NULL DEFAULT now()
            )
            """);

    /// <summary>This binary as <c>schema_version</c> records it.</summary>
    public static string Binary { get; } = $"analytics {typeof(Migrations).Assembly.GetName().Version!.ToString(3)}";
}
