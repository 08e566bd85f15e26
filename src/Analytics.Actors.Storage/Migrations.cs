using System.Text.RegularExpressions;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Pipeline;

namespace Analytics.Actors.Storage;

/// <summary>
/// One schema migration, written once for all databases. Its SQL uses placeholder type names (those of <see cref="SqlValue"/> and a few
/// more) that are translated for each database. A released migration never changes; add a new migration instead.
/// </summary>
internal sealed partial record Migration(int Number, string Name, string Sql)
{
    private static readonly Dictionary<string, (string Sqlite, string PostgreSql)> Translations = new()
    {
        ["Small"] = ("INTEGER", "smallint"), ["Integer"] = ("INTEGER", "integer"), ["Long"] = ("INTEGER", "bigint"),
        ["Boolean"] = ("INTEGER", "boolean"), ["false"] = ("0", "false"), ["Real"] = ("REAL", "double precision"),
        ["Counter"] = ("INTEGER PRIMARY KEY AUTOINCREMENT", "bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY"),
        ["Moment"] = ("TEXT", "timestamptz"), ["now()"] = ("(strftime('%Y-%m-%dT%H:%M:%SZ', 'now'))", "now()"),
        ["Text"] = ("TEXT", "text"),
        // ASCII identifiers, which must sort the same way in every database.
        ["Name"] = ("TEXT", "text COLLATE \"C\""),
        // Station ids, and texts that quote them, may contain U+0000, which PostgreSQL's text type cannot store. bytea sorts like SQLite's
        // TEXT.
        ["Key"] = ("TEXT", "bytea"), ["Bytes"] = ("BLOB", "bytea"),
    };

    /// <summary>The statements in SQLite's dialect.</summary>
    public string Sqlite => Translate(word => word.Sqlite, isSmall => isSmall ? ") STRICT, WITHOUT ROWID" : ") STRICT");

    /// <summary>The statements in PostgreSQL's dialect.</summary>
    public string PostgreSql => Translate(word => word.PostgreSql, _ => ")") + PostgreSqlSuffix;

    /// <summary>Further statements that only PostgreSQL runs.</summary>
    public string PostgreSqlSuffix { get; init; } = "";

    /// <summary>Rewrites the text of every stored configuration version, or is null.</summary>
    public Func<string, string>? RewritePipeline { get; init; }

    /// <summary>The tables that the migration creates.</summary>
    public IEnumerable<string> Tables => CreatedTable().Matches(Sql).Select(table => table.Groups[1].Value);

    /// <summary>The tables that the migration alters or drops.</summary>
    public IEnumerable<string> AlteredTables => AlteredTable().Matches(Sql).Select(table => table.Groups[1].Value);

    private string Translate(Func<(string Sqlite, string PostgreSql), string> database, Func<bool, string> tableEnd) =>
        TableEnd().Replace(Word().Replace(Sql, word => database(Translations[word.Value])), end => tableEnd(end.Groups[1].Success));

    [GeneratedRegex(@"\b(Small|Integer|Long|Boolean|false|Real|Counter|Moment|Text|Name|Key|Bytes)\b|now\(\)")]
    private static partial Regex Word();

    [GeneratedRegex(@"(?<=^ *)\)( WITHOUT ROWID)?", RegexOptions.Multiline)]
    private static partial Regex TableEnd();

    [GeneratedRegex(@"\bCREATE TABLE (\w+)")]
    private static partial Regex CreatedTable();

    [GeneratedRegex(@"\b(?:ALTER|DROP) TABLE (\w+)")]
    private static partial Regex AlteredTable();
}

/// <summary>
/// The numbered list of all schema migrations. Missing migrations are applied in order in one transaction, under a lock that excludes other
/// nodes. The table <c>schema_version</c> records each applied migration and the binary that applied it.
/// </summary>
internal static class Migrations
{
    public static readonly IReadOnlyList<Migration> All =
    [
        new(1, "checkpoints",
            // The entity table keeps its rowid: with states of a kilobyte or more, updates of a WITHOUT ROWID table were measured to be
            // four times slower. Tables with small rows benefit from WITHOUT ROWID.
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
            // The bytes column comes last, so that a list query does not have to read through it.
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
            // Adds the committed position of a source partition, with the timestamp and checksum of the preceding record, as in a shard's
            // positions.
            Sql: """
                ALTER TABLE source ADD COLUMN next_offset Long NOT NULL DEFAULT -1;
                ALTER TABLE source ADD COLUMN last_timestamp_ms Long NOT NULL DEFAULT -1;
                ALTER TABLE source ADD COLUMN last_checksum Long NOT NULL DEFAULT 0;
                ALTER TABLE source ADD COLUMN is_wanted Boolean NOT NULL DEFAULT false;
                ALTER TABLE source ADD COLUMN gap_at_ms Long NOT NULL DEFAULT -1;
                ALTER TABLE position ADD COLUMN incarnation Integer NOT NULL DEFAULT 0;
                """),
        new(5, "earlier runs",
            // A renewed store records where each output sequence of its previous store ids ends. A row with an empty topic records an id
            // under which nothing was written.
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
            // Node registrations and cluster events. The column superseded lists, newest first, the sessions that lost the row to another
            // process with the same node id, so that none of them can take it back.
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
            // Pipeline versions. Per source partition and incarnation, source_grant holds the offset up to which routers may process, and
            // rules_from holds the offset from which each version applies.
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
            // Adds the Akka cluster address and the cluster identity of each node. A node without them (protocol 0) gets its shards from a
            // Kafka consumer group, so the two kinds of node cannot run together.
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
            // Every shard has its own position in every source. In a store that was written by routers, source.next_offset is the offset
            // that they committed, and source_grant is the furthest offset that they may have reached. Nothing writes source_grant after
            // this migration. shard.rules is the minimum configuration version that a commit must know. Raising the epoch fences all
            // previous owners.
            Sql: """
                ALTER TABLE shard ADD COLUMN rules Long NOT NULL DEFAULT 0;
                ALTER TABLE source ADD COLUMN topic_id Text NOT NULL DEFAULT '';
                UPDATE shard SET epoch = epoch + 1;
                """),
        new(10, "waves",
            // Under older configuration versions (waves = false), module results reached the dependent modules through Kafka.
            Sql: """
                ALTER TABLE configuration ADD COLUMN waves Boolean NOT NULL DEFAULT false;
                UPDATE shard SET epoch = epoch + 1;
                """),
        new(11, "letters of stations",
            // The "station why" command needs a station's latest dead letters out of possibly hundreds of thousands.
            Sql: "CREATE INDEX IF NOT EXISTS dead_letter_station ON dead_letter (station, time_ms, shard, number)"),
        new(12, "outputs that share a row",
            // Lets several outputs share one outbox row. Renaming the column makes the statements of an older node fail, because that node
            // would treat each row as one output.
            Sql: """
                ALTER TABLE outbox RENAME COLUMN sequence TO last_sequence;
                ALTER TABLE outbox ADD COLUMN earlier_count Integer NOT NULL DEFAULT 0;
                ALTER TABLE outbox ADD COLUMN earlier Bytes;
                """),
        new(13, "change log",
            // Adds the log of checkpoints that are not in the tables yet. The constraint keeps an earlier release from taking over a shard with a log.
            // Any later migration that raises the epochs must therefore raise log_epoch too. The supported_schema of an earlier release is 0.
            Sql: """
                CREATE TABLE change_log (
                    shard       Integer NOT NULL,
                    checkpoint  Long    NOT NULL,
                    changes     Bytes   NOT NULL,
                    PRIMARY KEY (shard, checkpoint)
                );

                ALTER TABLE shard ADD COLUMN log_epoch Long CONSTRAINT upgrade_this_node_to_read_the_change_log CHECK (log_epoch = epoch);
                ALTER TABLE cluster_node ADD COLUMN supported_schema Integer NOT NULL DEFAULT 0;
                """)
        {
            // The rows are already compressed, and moving one to the TOAST table would cost more WAL.
            PostgreSqlSuffix = "ALTER TABLE change_log ALTER COLUMN changes SET STORAGE EXTERNAL, SET (toast_tuple_target = 8160);",
        },
        new(14, "patches",
            // Lets the table entity hold patches, which only change logs bring there. The constraint keeps an earlier release from taking over a shard
            // that has written a patch.
            Sql: "ALTER TABLE shard ADD COLUMN patch_epoch Long CONSTRAINT upgrade_this_node_to_read_patches CHECK (patch_epoch = epoch);"),
        new(15, "call rows",
            // Lets the table entity hold the inputs of pending calls, and the outbox groups of outcomes (BatchOutcome.others). The constraint keeps an
            // earlier release from taking over a shard after its next checkpoint.
            Sql: "ALTER TABLE shard ADD COLUMN call_epoch Long CONSTRAINT upgrade_this_node_to_read_call_rows CHECK (call_epoch = epoch);"),
        new(16, "deployments",
            // A deployment applies to its configuration version and to all later ones, up to the next deployment. An empty archive stands for
            // the folders of the nodes.
            Sql: """
                CREATE TABLE deployment (
                    version   Long PRIMARY KEY,
                    archive   Name NOT NULL,
                    origin    Long NOT NULL,
                    previous  Long NOT NULL,
                    summary   Text NOT NULL
                );

                CREATE TABLE restored_code (
                    version  Long NOT NULL,
                    module   Name NOT NULL,
                    archive  Name NOT NULL,
                    notice   Text NOT NULL,
                    PRIMARY KEY (version, module)
                ) WITHOUT ROWID;

                CREATE TABLE code_trial (
                    module            Name    PRIMARY KEY,
                    version           Long    NOT NULL,
                    previous_version  Long    NOT NULL,
                    previous_archive  Name    NOT NULL,
                    has_worked        Boolean NOT NULL,
                    started_ms        Long    NOT NULL
                ) WITHOUT ROWID;

                -- The latest process of a node that started after a crash during a trial.
                CREATE TABLE crash_restart (
                    node        Name PRIMARY KEY,
                    started_ms  Long NOT NULL
                ) WITHOUT ROWID;

                CREATE TABLE code_archive (
                    hash           Name    PRIMARY KEY,
                    chunks         Integer NOT NULL,
                    kept_until_ms  Long    NOT NULL
                ) WITHOUT ROWID;

                CREATE TABLE code_chunk (
                    hash    Name    NOT NULL,
                    number  Integer NOT NULL,
                    bytes   Bytes   NOT NULL,
                    PRIMARY KEY (hash, number)
                );
                """)
        {
            // The chunks are already compressed.
            PostgreSqlSuffix = "ALTER TABLE code_chunk ALTER COLUMN bytes SET STORAGE EXTERNAL;",
        },
        new(17, "node activity",
            // The counters of each process in the last hour, as the JSON objects of /api/v1/history.
            Sql: """
                CREATE TABLE node_activity (
                    session   Name NOT NULL,
                    start_ms  Long NOT NULL,
                    counters  Text NOT NULL,
                    PRIMARY KEY (session, start_ms)
                ) WITHOUT ROWID;
                """),
        new(18, "failed calls",
            // The dead letters of a shard form one log per module, and one with an empty module for all others. The column used is the total cost of
            // the log up to and including the row. Earlier releases do not set it, and read the rows of calls as dead letters that they cannot replay.
            Sql: """
                ALTER TABLE dead_letter ADD COLUMN module Name NOT NULL DEFAULT '';
                ALTER TABLE dead_letter ADD COLUMN used Long;
                ALTER TABLE dead_letter ADD COLUMN batch Key NOT NULL DEFAULT '';
                ALTER TABLE dead_letter ADD COLUMN version Key NOT NULL DEFAULT '';
                ALTER TABLE dead_letter ADD COLUMN first_record_ms Long;
                ALTER TABLE dead_letter ADD COLUMN causes Name NOT NULL DEFAULT '';
                ALTER TABLE dead_letter ADD COLUMN error_hash Long NOT NULL DEFAULT 0;
                ALTER TABLE dead_letter ADD COLUMN calls Long NOT NULL DEFAULT 1;
                ALTER TABLE dead_letter ADD COLUMN windows Name NOT NULL DEFAULT '';
                ALTER TABLE dead_letter ADD COLUMN window_ms Long NOT NULL DEFAULT 0;
                ALTER TABLE dead_letter ADD COLUMN output Bytes;

                CREATE INDEX dead_letter_log ON dead_letter (shard, module, coalesce(used, number));
                CREATE INDEX dead_letter_open_call ON dead_letter (module, record_timestamp_ms, batch, shard, number)
                    WHERE state = 1 AND (module <> '' OR reason = 'handler-failed');
                CREATE INDEX dead_letter_window ON dead_letter (station, module, window_ms) WHERE state = 1 AND windows <> '';
                CREATE INDEX IF NOT EXISTS dead_letter_open_record ON dead_letter (station) WHERE state = 1 AND form <> 0;
                """),
        new(19, "accepted failures", Sql: "ALTER TABLE code_trial ADD COLUMN accepted Text NOT NULL DEFAULT '';"),
        // Release 0.10 recorded this number only when it switched the brokers, so that release 0.9 could not misread the offsets.
        new(20, "switched brokers", Sql: "SELECT 1;"),
        new(21, "upgrades",
            // The highest schema that all nodes supported when a version was applied. It selects the formats that nodes write under that version.
            Sql: "ALTER TABLE configuration ADD COLUMN common_schema Integer NOT NULL DEFAULT 0;")
        {
            RewritePipeline = StoredPipelines.StateFormerDefaults,
        },
        new(22, "unused epochs",
            // Removes the constraints of both columns, which SQLite can drop only with their column. The columns return, because the statements of
            // release 0.10 name them during a rolling upgrade.
            Sql: """
                ALTER TABLE shard DROP COLUMN patch_epoch;
                ALTER TABLE shard DROP COLUMN call_epoch;
                ALTER TABLE shard ADD COLUMN patch_epoch Long;
                ALTER TABLE shard ADD COLUMN call_epoch Long;
                """),
    ];

    /// <summary>The first schema version that records previous store ids.</summary>
    public const int EarlierRuns = 5;

    /// <summary>The first schema version whose rows of nodes this release can read.</summary>
    public const int CurrentNodeRows = 19;

    /// <summary>The first schema version whose nodes keep the batches of a source partition in order.</summary>
    public const int OrderedBatches = 21;

    /// <summary>The first schema version in which nodes register themselves.</summary>
    public const int ClusterNodes = 6;

    /// <summary>The first schema version with a change log.</summary>
    public const int ChangeLog = 13;

    /// <summary>The schema version that this binary reads and writes.</summary>
    public static int Latest => All[^1].Number;

    /// <summary>Creates the table that records the applied migrations. It must exist before the first migration runs.</summary>
    public static readonly Migration VersionTable = new(0, "schema_version",
        Sql: """
            CREATE TABLE IF NOT EXISTS schema_version (
                version     Integer PRIMARY KEY,
                name        Text    NOT NULL,
                applied_by  Text    NOT NULL,
                applied_at  Moment  NOT NULL DEFAULT now()
            )
            """);

    /// <summary>The name and version of this binary, as recorded in <c>schema_version</c>.</summary>
    public static string Binary { get; } = $"analytics {ProductVersion.Text}";
}
