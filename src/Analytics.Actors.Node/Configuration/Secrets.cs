using System.Text.RegularExpressions;
using Analytics.Actors.Core.Configuration;
using Analytics.Actors.Node.Texts;

namespace Analytics.Actors.Node.Configuration;

/// <summary>Reads secrets and recognizes secret values, so that no message, log line or printed configuration reveals one.</summary>
internal static partial class Secrets
{
    /// <summary>The placeholder that replaces a secret.</summary>
    public const string Masked = Passwords.Masked;

    private const long FileBytesMax = 1024 * 1024;

    /// <summary>
    /// Reads a secret from a key such as <c>token</c>, or from the file that <c>tokenFile</c> names. Returns null if the secret is missing
    /// or invalid.
    /// </summary>
    /// <param name="form">A description of the valid format.</param>
    /// <param name="flawOf">Returns null for a valid text. Otherwise it returns the reason, or an empty string if the format description is
    /// sufficient.</param>
    public static string? Read(ConfigurationObject section, string key, string form, Func<string, string?> flawOf)
    {
        var given = section.Find(key);
        var file = section.Find($"{key}File");
        if (given is not null && file is not null)
        {
            file.Reject($"cannot be combined with \"{key}\". Remove one of them");
            return null;
        }

        if ((given ?? file) is not { } value) return null;
        string? text = null;
        var rule = $"must be {form}";
        if (value == given)
        {
            value.TryString(out text);
        }
        else if (value.Text("the path of a file", lengthMax: 4096) is { } path && ReadFile(value, path) is { } held)
        {
            text = held.Trim();
            rule = $"the file {path} must contain {form}";
        }
        else
        {
            return null;
        }

        var flaw = text is null ? "" : flawOf(text);
        if (flaw is null) return text;
        value.Reject(flaw.Length == 0 ? rule : $"{rule}: {flaw}");
        return null;
    }

    /// <summary>Reads a token or key file. If the file is unreadable, it reports a problem and returns null.</summary>
    public static string? ReadFile(ConfigurationValue value, string path)
    {
        try
        {
            if (new FileInfo(path) is not { Length: > FileBytesMax }) return UserFile.Read(path);
            value.Reject($"the file {path} is too large for a token or key file");
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException or ArgumentException or NotSupportedException
            or NotReadableException)
        {
            // A user may have written the secret itself under this key.
            var isPath = Path.Exists(path) || PlainPath().IsMatch(path);
            value.Reject(isPath ? $"cannot read the file {path}: {failure.Message}"
                : "must be the path of a file that exists. The value is not shown, because it may be the secret itself");
        }

        return null;
    }

    /// <summary>Returns whether a key, with or without its sections, holds a secret. Misspelled names also match.</summary>
    public static bool IsSecret(string path) => SecretName().IsMatch(path);

    /// <summary>
    /// Returns the printable form of a value. A secret is masked entirely. In any other value, embedded passwords are masked.
    /// </summary>
    public static string Show(string path, string value) => IsSecret(path) ? Masked : Passwords.MaskIn(value);

    [GeneratedRegex(@"pass(?!ivat)|pas+w|pwd|secret|token|jaas|(?<!cors\.)credential|oauthbearer\.(config|extensions)|key\.pem"
        + @"|apikey|user\.info|api\.key|jwt\.(k|.*key)|notif.*\.url",
        RegexOptions.IgnoreCase)]
    private static partial Regex SecretName();

    // Neither a URL nor a random token consists of short names in lower case after a leading slash or dot.
    [GeneratedRegex(@"^\.{0,2}(/[a-z0-9._-]{1,24})+\z")]
    private static partial Regex PlainPath();
}
