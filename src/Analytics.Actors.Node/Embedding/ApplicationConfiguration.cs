using System.Text.Json.Nodes;
using Analytics.Actors.Core.Configuration;
using Analytics.Actors.Node.Configuration;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Hosting;

namespace Analytics.Actors.Node.Embedding;

/// <summary>Builds an embedded node's options from the application's configuration, which holds only strings, and from the settings made in code.</summary>
internal static class ApplicationConfiguration
{
    private const int SectionRank = 1, CodeRank = 2;

    /// <param name="configuration">The application's configuration, or null if it has none.</param>
    public static NodeOptionsResult Read(AnalyticsOptions options, IConfiguration? configuration, IHostEnvironment environment)
    {
        var contentRoot = environment.ContentRootPath;
        var given = new List<ConfigurationOverride>();
        if (configuration is not null) Add(configuration.GetSection(options.Section), "", given);
        given.AddRange(
            options.Settings.Select(setting =>
                new ConfigurationOverride(setting.Key, setting.Value, $"{nameof(AnalyticsOptions)}.{nameof(AnalyticsOptions.Settings)}", CodeRank)));
        var file = options.File is null ? null : Path.GetFullPath(Path.Combine(contentRoot, options.File));
        var reading = NodeConfiguration.ReadEmbedded(file, $"configuration section {options.Section}", environment.ApplicationName, contentRoot, given);
        return reading.Options is { } read
            ? reading with { Options = read with { Store = InContentRoot(read.Store), History = read.History is { } history ? InContentRoot(history) : null } }
            : reading;

        StoreOptions InContentRoot(StoreOptions database) => database.Path is { } path ? database with { Path = Path.Combine(contentRoot, path) } : database;
    }

    private static void Add(IConfigurationSection section, string path, List<ConfigurationOverride> given)
    {
        var children = section.GetChildren().ToList();
        if (path.Length > 0 && IsList(children)) given.Add(new ConfigurationOverride(path, List(children).ToJsonString(), Origin(section), SectionRank));
        else if (children.Count > 0) children.ForEach(child => Add(child, path.Length == 0 ? child.Key : $"{path}.{child.Key}", given));
        // An empty list or section has an empty string as its value.
        else if (path.Length > 0 && section.Value is { Length: > 0 } text) given.Add(new ConfigurationOverride(path, text, Origin(section), SectionRank));
    }

    private static string Origin(IConfigurationSection section) => $"configuration key {section.Path}";

    private static bool IsList(List<IConfigurationSection> children) => children.Count > 0 && children.All(child => child.Key.All(char.IsAsciiDigit));

    private static JsonArray List(List<IConfigurationSection> children) => [.. children.Select(Node)];

    private static JsonNode? Node(IConfigurationSection section)
    {
        var children = section.GetChildren().ToList();
        if (IsList(children)) return List(children);
        // Application keys start with an uppercase letter, but node configuration keys do not.
        return children.Count == 0
            ? JsonValue.Create(section.Value)
            : new JsonObject(children.Select(child => KeyValuePair.Create($"{char.ToLowerInvariant(child.Key[0])}{child.Key[1..]}", Node(child))));
    }
}
