using Analytics.Actors.Kafka.Schemas;
using Confluent.SchemaRegistry;

namespace Analytics.Actors.Node.Configuration;

/// <summary>Validates schema registry client options, because Confluent's client silently ignores unknown ones.</summary>
internal static class RegistryRules
{
    private const string Prefix = "schema.registry.";

    private static readonly HashSet<string> Known = [.. typeof(SchemaRegistryConfig.PropertyNames).GetFields().Select(field => (string)field.GetValue(null)!)];

    /// <summary>Returns the reason why an option must not have this value, or null if the value is allowed.</summary>
    public static string? Check(string name, string value)
    {
        if (!Known.Contains(SchemaRegistry.NameOf(name)))
            return $"unknown schema registry option. Valid options: {string.Join(", ", Known.Select(known => known[Prefix.Length..]))}";
        // With zero retries, the client sends no request at all.
        if (SchemaRegistry.NameOf(name) == Prefix + "max.retries" && value.Trim() == "0") return "must be at least 1";
        return SchemaRegistry.NameOf(name) != Prefix + "url" || value.Split(',').All(IsAddress)
            ? null
            : "must be a comma-separated list of URLs in the form https://host:port";
    }

    private static bool IsAddress(string text) => Uri.TryCreate(text.Trim(), UriKind.Absolute, out var url) && url.Scheme is "http" or "https";
}
