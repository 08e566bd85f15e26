using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using Analytics.Actors.Node.Configuration;

namespace Analytics.Actors.Tool.RecordFiles.Logs.Following;

/// <summary>The content of a position file: how far a log has been sent, and what its sender knows about the topic and the nodes.</summary>
internal sealed record SenderState
{
    /// <summary>How far the brokers have confirmed the log. Its fields are at the top level of the file, where 0.6 has them.</summary>
    [JsonIgnore]
    public FollowPosition Sent { get; init; } = FollowPosition.Start(default);

    /// <summary>How far the nodes have stored the log. Null in a file from before 0.7.</summary>
    public FollowPosition? Applied { get; init; }

    /// <summary>An upper bound for the bytes that one partition has received since <see cref="Applied"/>.</summary>
    public long UnappliedBytes { get; init; }

    /// <summary>True if a node has read the topic.</summary>
    public bool HasReader { get; init; }

    public string? StoreId { get; init; }
    public string? ClusterId { get; init; }

    /// <summary>The sum of the topic's end offsets when the position was stored. A topic with fewer records has lost some.</summary>
    public long TopicEnd { get; init; }

    /// <summary>Returns a file in the user's data folder. The folder of a log is often read-only.</summary>
    public static string DefaultFile(string log, string topic, string brokers)
    {
        var folder = Environment.GetFolderPath(Environment.SpecialFolder.LocalApplicationData, Environment.SpecialFolderOption.DoNotVerify);
        var hash = Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes($"{Path.GetFullPath(log)}\n{topic}\n{brokers}")));
        return Path.Combine(folder, "analytics", "positions", $"{hash[..16]}.json");
    }

    /// <summary>Returns null if the file does not exist.</summary>
    public static SenderState? Load(string file)
    {
        try
        {
            if (!File.Exists(file)) return null;
            var bytes = File.ReadAllBytes(file);
            return JsonSerializer.Deserialize<FollowPosition>(bytes) is { Offset: >= 0, Hash: not null } sent
                ? JsonSerializer.Deserialize<SenderState>(bytes)! with { Sent = sent }
                : throw new JsonException("It has no position.");
        }
        catch (Exception cause) when (cause is JsonException or IOException or UnauthorizedAccessException)
        {
            throw new BadArgumentsException(
                $"Cannot read the position in {file}: {cause.Message} Delete the file to send the log from its beginning.");
        }
    }

    public void Save(string file)
    {
        var fields = JsonSerializer.SerializeToNode(Sent)!;
        foreach (var (name, value) in JsonSerializer.SerializeToNode(this)!.AsObject()) fields[name] = value?.DeepClone();
        try
        {
            Directory.CreateDirectory(Path.GetDirectoryName(Path.GetFullPath(file))!);
            using (var written = new FileStream($"{file}.tmp", FileMode.Create))
            {
                JsonSerializer.Serialize(written, fields);
                written.Flush(flushToDisk: true);
            }

            File.Move($"{file}.tmp", file, overwrite: true);
        }
        catch (Exception cause) when (cause is IOException or UnauthorizedAccessException)
        {
            throw new BadArgumentsException($"Cannot write the position to {file}: {cause.Message} Pass a writable file with --position.");
        }
    }
}
