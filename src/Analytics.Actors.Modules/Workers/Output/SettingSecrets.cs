using System.Collections.Immutable;
using System.Text.Json;

namespace Analytics.Actors.Modules.Workers.Output;

/// <summary>Masks the values of the environment variables that modules may use, in every diagnostic text of a module.</summary>
/// <remarks>The values are known to the whole process, like the environment that they come from.</remarks>
internal static class SettingSecrets
{
    // A shorter value is a flag or a count, and masking it would garble every message.
    private const int LengthMin = 4, UrlPartLengthMin = 12;

    // Longest first, because one form can contain another.
    private static ImmutableArray<string> forms = [];

    /// <param name="passwords">The passwords inside the value. A library may print only these.</param>
    public static void Add(string value, IEnumerable<string> passwords) => ImmutableInterlocked.Update(
        ref forms, known => [.. known.Union(FormsOf(value, passwords)).Where(form => form.Length >= LengthMin).OrderByDescending(form => form.Length)]);

    public static string Mask(string text)
    {
        foreach (var form in forms) text = text.Replace(form, "***", StringComparison.Ordinal);
        return text;
    }

    /// <summary>Returns the exception itself unless its text has a secret.</summary>
    public static Exception? Mask(Exception? failure)
    {
        if (failure is null || forms.IsEmpty) return failure;
        var text = failure.ToString();
        var masked = Mask(text);
        return masked == text ? failure : new MaskedException(Mask(failure.Message), masked);
    }

    // The output of a module is logged line by line.
    private static IEnumerable<string> FormsOf(string value, IEnumerable<string> passwords)
    {
        string[] parts = [value, .. value.Split('\n', StringSplitOptions.TrimEntries), .. passwords, .. PartsOfUrl(value)];
        foreach (var part in parts)
        {
            var inUrl = Uri.EscapeDataString(part);
            string[] quoted = [inUrl, inUrl.Replace("%20", "+", StringComparison.Ordinal), inUrl.Replace("%2F", "/", StringComparison.Ordinal)];
            string[] escaped = [JsonEncodedText.Encode(part).Value, part.Replace(@"\", @"\\", StringComparison.Ordinal)];
            foreach (var form in (string[])[part, Uri.UnescapeDataString(part), .. quoted, .. escaped]) yield return form;
        }
    }

    // An HTTP client may print the path without the host. A short query value, such as "metric", is no key.
    private static IEnumerable<string> PartsOfUrl(string value) =>
        !Uri.TryCreate(value, UriKind.Absolute, out var url) || url.Scheme is not ("http" or "https") ? []
        : url.Query.Split('?', '&').Select(pair => pair.Split('=', 2)[^1]).Concat([url.PathAndQuery, url.AbsolutePath])
            .Where(part => part.Length >= UrlPartLengthMin);

    private sealed class MaskedException(string message, string text) : Exception(message)
    {
        public override string ToString() => text;
    }
}
