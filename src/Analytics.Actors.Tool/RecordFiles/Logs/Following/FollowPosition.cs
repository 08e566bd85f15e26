using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using Analytics.Actors.Node.Configuration;

namespace Analytics.Actors.Tool.RecordFiles.Logs.Following;

/// <summary>How far a growing file has been sent. The bytes before the offset identify the file, whatever its name has become.</summary>
/// <param name="Line">The number of the line at the offset.</param>
/// <param name="Hash">The hash of up to <see cref="HashedBytes"/> bytes before the offset.</param>
/// <param name="Modified">When the file had last been written. Rotated files with a later time have not been sent.</param>
internal sealed record FollowPosition(long Offset, long Line, string Hash, DateTime Modified)
{
    public const int HashedBytes = 1_024;

    /// <summary>The sum of the topic's end offsets when the position was stored. A topic with fewer records has lost some.</summary>
    public long TopicEnd { get; init; }

    public static FollowPosition Start(DateTime modified) => new(0, 1, HashOf([]), modified);

    public static string HashOf(ReadOnlySpan<byte> before) =>
        Convert.ToHexStringLower(SHA256.HashData(before[Math.Max(0, before.Length - HashedBytes)..]));

    /// <summary>Returns a file in the user's data folder. The folder of a log is often read-only.</summary>
    public static string DefaultFile(string log, string topic, string brokers)
    {
        var folder = Environment.GetFolderPath(Environment.SpecialFolder.LocalApplicationData, Environment.SpecialFolderOption.DoNotVerify);
        var hash = Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes($"{Path.GetFullPath(log)}\n{topic}\n{brokers}")));
        return Path.Combine(folder, "analytics", "positions", $"{hash[..16]}.json");
    }

    /// <summary>Returns null if the file does not exist.</summary>
    public static FollowPosition? Load(string file)
    {
        try
        {
            return !File.Exists(file) ? null
                : JsonSerializer.Deserialize<FollowPosition>(File.ReadAllBytes(file)) is { Offset: >= 0, Hash: not null } position
                ? position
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
        try
        {
            Directory.CreateDirectory(Path.GetDirectoryName(Path.GetFullPath(file))!);
            using (var written = new FileStream($"{file}.tmp", FileMode.Create))
            {
                JsonSerializer.Serialize(written, this);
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
