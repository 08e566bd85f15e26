using System.Security.Cryptography;

namespace Analytics.Actors.Tool.RecordFiles.Logs.Following;

/// <summary>How far a growing file has been sent. The bytes before the offset identify the file, whatever its name has become.</summary>
/// <param name="Line">The number of the line at the offset.</param>
/// <param name="Hash">The hash of up to <see cref="HashedBytes"/> bytes before the offset.</param>
/// <param name="Modified">When the file had last been written. Rotated files with a later time have not been sent.</param>
internal sealed record FollowPosition(long Offset, long Line, string Hash, DateTime Modified)
{
    public const int HashedBytes = 1_024;

    /// <summary>True if the offset is inside a line that is too long to send.</summary>
    public bool IsInSkippedLine { get; init; }

    /// <summary>True until a warm start has caught up.</summary>
    public bool IsHistory { get; init; }

    public static FollowPosition Start(DateTime modified) => new(0, 1, HashOf([]), modified);

    public static string HashOf(ReadOnlySpan<byte> before) =>
        Convert.ToHexStringLower(SHA256.HashData(before[Math.Max(0, before.Length - HashedBytes)..]));
}
