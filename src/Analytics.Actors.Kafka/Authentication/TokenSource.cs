using System.Buffers.Text;
using System.ComponentModel;
using System.Diagnostics;
using System.Text.Json;

namespace Analytics.Actors.Kafka.Authentication;

/// <summary>A SASL OAUTHBEARER token. The expiry is null if neither the source nor the token states it.</summary>
internal sealed record BrokerToken(string Value, DateTimeOffset? ExpiresAt)
{
    // The token is a secret, and records print their members.
    public override string ToString() => $"a token that expires at {ExpiresAt:O}";
}

/// <summary>A token cannot be obtained. The message never contains the token.</summary>
internal sealed class TokenException(string message, Exception? cause = null) : Exception(message, cause);

/// <summary>
/// Reads a token from a file or from the output of a command. The text is the token itself, or
/// <c>{"token": "...", "expires_at_ms": 1767225600000}</c>.
/// </summary>
/// <param name="Command">The program and its arguments, run without a shell; empty if the source is a file.</param>
internal sealed record TokenSource(IReadOnlyList<string> Command, string? File)
{
    private const int ErrorLengthMax = 300;
    private static readonly TimeSpan CommandLimit = TimeSpan.FromSeconds(30);

    /// <exception cref="TokenException">The source fails, or its text is not a token.</exception>
    public BrokerToken Read()
    {
        try
        {
            return Parse((File is null ? Run() : System.IO.File.ReadAllText(File)).Trim());
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException or Win32Exception)
        {
            throw new TokenException(failure.Message, failure);
        }
    }

    public override string ToString() =>
        File is null ? $"the command {Command[0]} (kafka.token.command)" : $"the file {File} (kafka.token.file)";

    internal static BrokerToken Parse(string text)
    {
        var (token, expiresAt) = text.StartsWith('{') ? ParseObject(text) : (text, null);
        if (token.Length == 0 || token.Any(character => character is <= ' ' or > '~'))
            throw new TokenException(
                "The token is empty or contains whitespace. Provide only the token, or JSON with the fields token and expires_at_ms.");
        return new BrokerToken(token, expiresAt ?? ExpiryOfJwt(token));
    }

    private static (string Token, DateTimeOffset? ExpiresAt) ParseObject(string text)
    {
        try
        {
            var json = JsonElement.Parse(text);
            return (json.GetProperty("token").GetString() ?? "",
                json.TryGetProperty("expires_at_ms", out var expiry)
                    ? DateTimeOffset.FromUnixTimeMilliseconds((long)expiry.GetDouble()) : null);
        }
        catch (Exception wrong)
            when (wrong is JsonException or KeyNotFoundException or InvalidOperationException or ArgumentException or FormatException)
        {
            throw new TokenException(
                "The JSON must have the string field token, and may have the number field expires_at_ms (milliseconds since 1970).");
        }
    }

    private static DateTimeOffset? ExpiryOfJwt(string token)
    {
        try
        {
            return token.Split('.') is [_, var claims, _]
                && JsonElement.Parse(Base64Url.DecodeFromChars(claims)).TryGetProperty("exp", out var expiry)
                ? DateTimeOffset.FromUnixTimeSeconds((long)expiry.GetDouble())
                : null;
        }
        catch (Exception opaque) when (opaque is FormatException or JsonException or InvalidOperationException or ArgumentException)
        {
            return null;
        }
    }

    private string Run()
    {
        var start = new ProcessStartInfo(Command[0], Command.Skip(1))
        {
            RedirectStandardInput = true, RedirectStandardOutput = true, RedirectStandardError = true,
        };
        using var process = Process.Start(start)!;
        process.StandardInput.Close();
        var output = process.StandardOutput.ReadToEndAsync();
        var errors = process.StandardError.ReadToEndAsync();
        if (!Task.WaitAll([output, errors, process.WaitForExitAsync()], CommandLimit))
        {
            process.Kill(entireProcessTree: true);
            throw new TokenException($"The command did not finish within {CommandLimit.TotalSeconds:0} s.");
        }

        if (process.ExitCode == 0) return output.Result;
        var last = errors.Result.Trim().Split('\n')[^1];
        throw new TokenException($"The command exited with code {process.ExitCode}: {last[..Math.Min(last.Length, ErrorLengthMax)]}");
    }
}
