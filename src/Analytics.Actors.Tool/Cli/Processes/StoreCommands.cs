using System.Text.Json.Nodes;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Modules.Code;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.History.Journal;
using Analytics.Actors.Node.Hosting;
using Analytics.Actors.Storage;
using Analytics.Actors.Storage.Sqlite;
using Microsoft.Extensions.Logging;

namespace Analytics.Actors.Tool.Cli.Processes;

/// <summary>
/// The <c>store</c> commands. They work directly on the database that a node configuration names. None needs a running node, and some
/// require all nodes to be stopped.
/// </summary>
internal static class StoreCommands
{
    public static async Task<int> ShowAsync(
        string? config, IReadOnlyList<string> settings, bool json, TextWriter output, CancellationToken stop)
    {
        await using var store = Connect(config, settings);
        var found = await store.DescribeAsync(stop).ConfigureAwait(false);
        if (json)
        {
            await output.WriteLineAsync(ToJson(found).ToJsonString(ReadableJson.Indented)).ConfigureAwait(false);
            return CommandRoot.Done;
        }

        await output.WriteLineAsync($"{found.Kind}: {found.Place}").ConfigureAwait(false);
        var earlier = found.EarlierIds.Count > 0 ? $" (previously {string.Join(", ", found.EarlierIds)})" : "";
        await output.WriteLineAsync(
            $"store id {found.StoreId}{earlier}, group {found.Group}, schema version {found.SchemaVersion}, {found.Shards.Count} shards")
            .ConfigureAwait(false);
        if (found.KafkaCluster is { } cluster) await output.WriteLineAsync($"Kafka cluster {cluster}").ConfigureAwait(false);
        await output.WriteLineAsync("shard           epoch  checkpoint  owner").ConfigureAwait(false);
        foreach (var shard in found.Shards)
        {
            var owner = shard.Owner.Length == 0 ? "-" : shard.ReleasedGracefully ? $"{shard.Owner} (released)" : shard.Owner;
            await output.WriteLineAsync($"{shard.Shard.Value,5}  {shard.Epoch.Value,14}  {shard.CheckpointNumber,10}  {owner}")
                .ConfigureAwait(false);
        }

        return CommandRoot.Done;
    }

    public static async Task<int> BackUpAsync(string? config, IReadOnlyList<string> settings, CancellationToken stop)
    {
        if (!Console.IsOutputRedirected) throw new BadArgumentsException("Redirect the backup to a file: analytics store backup > FILE");
        await using var store = ConnectWithJournal(Read(config, settings), Console.Error);
        if (OperatingSystem.IsLinux() && new FileInfo("/proc/self/fd/1").LinkTarget is ['/', ..] file && File.Exists(file) && !PrivateFile.Restrict(file))
            await Console.Error.WriteLineAsync($"Warning: Every user can read {file}. Run: chmod 600 {file}").ConfigureAwait(false);
        await using var output = Console.OpenStandardOutput();
        await store.BackUpAsync(output, stop).ConfigureAwait(false);
        return CommandRoot.Done;
    }

    /// <param name="renews">False when rolling back to an earlier release. That release cannot open a store that this one has renewed, so
    /// it renews the store itself.</param>
    public static async Task<int> RestoreAsync(
        string? config, IReadOnlyList<string> settings, bool renews, TextWriter output, CancellationToken stop)
    {
        if (!Console.IsInputRedirected)
            throw new BadArgumentsException("Provide the backup on standard input: analytics store restore < FILE");
        await using (var store = ConnectWithJournal(Read(config, settings), Console.Error))
        await using (var input = Console.OpenStandardInput())
        {
            if (await store.RestoreAsync(input, stop).ConfigureAwait(false) is { } warning) await Console.Error.WriteLineAsync(warning).ConfigureAwait(false);
        }

        return renews
            ? await RenewAsync(config, settings, force: false, json: false, output, stop).ConfigureAwait(false) : CommandRoot.Done;
    }

    public static async Task<int> RenewAsync(
        string? config, IReadOnlyList<string> settings, bool force, bool json, TextWriter output, CancellationToken stop)
    {
        await using var store = Connect(config, settings);
        var renewal = await store.RenewAsync(force, stop).ConfigureAwait(false);
        var result = new JsonObject
        {
            ["before"] = renewal.Before,
            ["after"] = renewal.After,
            ["shards"] = renewal.Shards,
            ["warnings"] = new JsonArray([.. renewal.Warnings.Select(warning => (JsonNode)warning)]),
        };
        await output.WriteLineAsync(json
            ? result.ToJsonString(ReadableJson.Indented)
            : $"The store id changed from {renewal.Before} to {renewal.After}. {renewal.Shards} shards have a new epoch."
                + string.Concat(renewal.Warnings.Select(warning => $"\nWarning: {warning}"))).ConfigureAwait(false);
        return CommandRoot.Done;
    }

    public static async Task<int> SkipAsync(
        string? config, IReadOnlyList<string> settings, RecordAddress record, string by, TextWriter output, CancellationToken stop)
    {
        if (record.Partition.Partition < 0 || record.Offset < 0)
            throw new BadArgumentsException($"{record}: The partition and the offset must not be negative.");
        await using var store = Connect(config, settings);
        await store.SkipAsync(record, by, stop).ConfigureAwait(false);
        await output.WriteLineAsync($"The record at {record} will become a dead letter with the reason \"skipped\". Start the nodes.")
            .ConfigureAwait(false);
        return CommandRoot.Done;
    }

    public static async Task<int> ReshardAsync(
        string? config, IReadOnlyList<string> settings, int shards, TimeSpan limit, IReadOnlyList<string> skippedTopics, TextWriter output,
        TextWriter error,
        CancellationToken stop)
    {
        if (shards is < 1 or > NodeOptions.ShardsMax)
            throw new BadArgumentsException($"The number of shards must be between 1 and {NodeOptions.ShardsMax}, but is {shards}.");
        var options = Read(config, settings);
        var pipeline = InputFiles.Pipeline(options.Pipeline);
        // The Kafka client's messages about single connections are suppressed. A failure that ends the command is reported as a whole.
        using var logging = LoggerFactory.Create(
            builder => builder.SetMinimumLevel(LogLevel.Warning).AddFilter("Analytics.Actors.Kafka", LogLevel.None)
            .AddProvider(new PlainLog(error)));
        var resharder = new Resharder(
            options, () => new NodePlan(options, pipeline).Dependencies(options.Store.Connect(), logging), TimeProvider.System);
        var before = await resharder.RunAsync(shards, limit, skippedTopics, output.WriteLine, stop).ConfigureAwait(false);
        var next = options.Shards == shards ? "Start the nodes."
            : $"Set \"shards\" to {shards} in the configuration of every node (or ANALYTICS__Shards={shards}), then start the nodes.";
        await output.WriteLineAsync($"The store was resharded from {before} to {shards} shards. {next}").ConfigureAwait(false);
        return CommandRoot.Done;
    }

    /// <summary>
    /// Connects for a backup or a restore, and warns if that cannot include the history. A PostgreSQL dump has the journal's table anyway.
    /// </summary>
    internal static IStoreAdministration ConnectWithJournal(NodeOptions options, TextWriter error)
    {
        if (options.History is { Url: not null } separate && separate != options.Store)
            error.WriteLine(
                "The history journal is in a separate database (history.url) and is not included. Use pg_dump and pg_restore for its tables.");
        if (options.Store.Path is not { } path || options.History is { Url: not null }) return options.Store.Connect();
        var journal = Path.GetFullPath(options.History?.Path ?? JournalDatabase.FileBeside(path));
        return new SqliteCheckpointStore(path, new SqliteStoreOptions { JournalPath = journal });
    }

    private static IStoreAdministration Connect(string? config, IReadOnlyList<string> settings) => Read(config, settings).Store.Connect();

    internal static NodeOptions Read(string? config, IReadOnlyList<string> settings)
    {
        var reading = NodeConfiguration.Read(config, NodeConfiguration.ProcessEnvironment(), settings);
        return reading.Require();
    }

    private static JsonObject ToJson(StoreDescription store) => new()
    {
        ["kind"] = store.Kind,
        ["place"] = store.Place,
        ["store_id"] = store.StoreId,
        ["earlier_ids"] = new JsonArray([.. store.EarlierIds.Select(id => (JsonNode)id)]),
        ["group"] = store.Group,
        ["kafka_cluster"] = store.KafkaCluster,
        ["schema_version"] = store.SchemaVersion,
        ["shards"] = new JsonArray([.. store.Shards.Select(shard => (JsonNode)new JsonObject
        {
            ["shard"] = shard.Shard.Value,
            ["epoch"] = shard.Epoch.Value,
            ["checkpoint"] = shard.CheckpointNumber,
            ["owner"] = shard.Owner,
            ["released"] = shard.ReleasedGracefully,
        })]),
    };
}
