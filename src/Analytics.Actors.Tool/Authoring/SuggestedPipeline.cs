using System.Text.Json;
using System.Text.Json.Nodes;
using Analytics.Actors.Charging;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Engine.Routing;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Tool.Suggest;
using Analytics.Actors.Tool.Suggest.Ocpp;

namespace Analytics.Actors.Tool.Authoring;

/// <summary>The pipeline file of <c>config suggest --write</c>. Its comments and its other content stay as they are.</summary>
internal sealed class SuggestedPipeline
{
    private readonly string file;
    private readonly string text;
    private readonly JsonObject root;
    private readonly JsonObject topics;

    public SuggestedPipeline(string file)
    {
        this.file = file;
        if (Path.GetDirectoryName(Path.GetFullPath(file)) is { } folder && !Directory.Exists(folder))
            throw new BadArgumentsException($"Cannot write {file}, because the folder {folder} does not exist. Create the folder first.");
        text = File.Exists(file) ? InputFiles.Json(file) : "{\n  \"topics\": {},\n  \"modules\": {}\n}\n";
        // A file without topics is not a valid pipeline, so it is read as plain JSON.
        root = Parse(text) ?? [];
        topics = root["topics"] as JsonObject ?? throw new BadArgumentsException($"{file} has no \"topics\" section.");
    }

    /// <summary>The table of chargers to add, or null.</summary>
    public string? ChargersFile { get; init; }

    public IEnumerable<string> TopicNames => topics.Select(topic => topic.Key);

    public IdCase IdCase => Enum.TryParse<IdCase>(root["stationIdCase"]?.ToString(), ignoreCase: true, out var idCase) ? idCase : IdCase.Sensitive;

    /// <summary>The time zone on which the file's content relies. Null if the file has none.</summary>
    public LocalClock? Zone => root[ZoneKey.Name] is { } given && LocalClock.TryParse(given.ToString(), out var zone) ? zone : null;

    /// <summary>
    /// Adds the declarations and returns the report. The file stays unchanged if it has them already, or if they conflict with its content.
    /// </summary>
    /// <param name="optionZone">The zone of <c>--time-zone</c>.</param>
    /// <param name="sampleZone">The zone that the sample shows.</param>
    public string Write(string topic, SuggestedTopic suggested, LocalClock? optionZone, PipelineZone? sampleZone)
    {
        var match = MatchDeclarations(topic, suggested);
        var edited = AddModules(AddDeclarations(topic, suggested, match), match.Modules);
        if (optionZone is not null || Zone is null) edited = ZoneKey.Set(edited, optionZone ?? sampleZone?.Zone ?? LocalClock.Utc);
        var table = ChargersFile is null ? null : Path.GetRelativePath(Path.GetDirectoryName(Path.GetFullPath(file))!, ChargersFile);
        if (table is not null) edited = FleetKey.Set(edited, table);
        Validate(edited, suggested);
        var report = string.Join('\n', DescribeChanges(suggested, match, DescribeZone(optionZone, sampleZone)));
        if (table is not null) report += $"\nThe table of chargers is {table}.";
        File.WriteAllText(file, edited);
        return report;
    }

    /// <summary>
    /// Returns a sentence that begins with a space if the sample shows a zone other than the one in effect. Otherwise returns no text.
    /// </summary>
    public static string DescribeConflict(LocalClock inEffect, PipelineZone? found) =>
        found is null || Offsets(inEffect).Intersect(Offsets(found.Zone)).Any()
            ? "" : $" The sample suggests \"{found.Zone.Text}\", {found.Origin}.";

    // A fixed offset fits a zone that has this offset in one of its seasons.
    private static IEnumerable<long> Offsets(LocalClock zone) =>
        ((int[])[0, 120, 240]).Select(days => zone.OffsetAt(DateTimeOffset.UtcNow.AddDays(-days).ToUnixTimeMilliseconds()));

    private DeclarationMatch MatchDeclarations(string topic, SuggestedTopic suggested)
    {
        var parsed = SectionDiff.Parse(text);
        var declared = TopicNames.ToDictionary(
            name => name, name => JsonSerializer.SerializeToNode(SharedSources.Declaration(parsed, name, OcppProtocol.Instance)));
        // A file that lacks its zone gets it in the same edit.
        var existing = ConfigurationFile.ReadPipeline(ZoneKey.Set(text, Zone ?? LocalClock.Utc), file).Configuration;
        var readers = existing is null ? [] : suggested.ViewsThatRead(existing, topic);
        var existingNames = Parse($"{{\n{suggested.Text}\n}}")!.ToDictionary(added => added.Key, string? (added) =>
            declared.Where(old => IsSameView(old.Key, added.Value) || JsonNode.DeepEquals(Identity(old), Identity(added)))
                .OrderBy(old => !ShippedNames.Contains(old.Key))
                .FirstOrDefault().Key);
        var missing = suggested.Names.Where(name => existingNames[name] is null).ToList();
        if (missing.Count > 0) return new DeclarationMatch(existingNames, missing, suggested.Modules(name => existingNames[name] ?? name));
        throw new BadArgumentsException(
            $"{file} already declares {topic} in this way, as {string.Join(", ", existingNames.Values)}. The file was not changed."
            + (suggested.OcppViews.Count > 0 ? " To replace the views, delete them and their entry of \"sources\" first." : ""));

        // A view may read the messages with a format, or with a transform that an earlier release has suggested.
        bool IsSameView(string name, JsonNode? added) =>
            readers.Contains(name) && JsonNode.DeepEquals(declared[name]?["ocpp"], added?["ocpp"]);
    }

    private string AddDeclarations(string topic, SuggestedTopic suggested, DeclarationMatch match)
    {
        var sibling = suggested.OcppViews.Select(view => match.ExistingNames[view]).OfType<string>()
            .Select(name => topics[name]).FirstOrDefault();
        // An entry of "sources" would also apply to the declarations that already read the topic.
        var addsSource = suggested.Source is not null && !IsUsedAsSource(topic);
        var entries = addsSource || sibling is not null ? suggested.ShortEntries : suggested.Entries;
        var added = suggested.Names.Index().Where(name => match.MissingNames.Contains(name.Item))
            .Select(name => Like(sibling, entries[name.Index]));
        var edited = ModuleScaffold.AddEntry(text, "topics", string.Join(",\n", added), topics.Count > 0);
        return addsSource ? AddSource(edited, suggested.Source!) : edited;
    }

    private bool IsUsedAsSource(string topic)
    {
        var parsed = SectionDiff.Parse(text);
        return (root[SharedSources.Name] as JsonObject)?[topic] is not null
            || TopicNames.Any(name => SharedSources.SourceOf(name, SharedSources.Declaration(parsed, name, OcppProtocol.Instance)) == topic);
    }

    // Modules that the user has chosen get no others beside them.
    private bool AddsModules(List<(string Name, DeclaredValue Entry)> modules) =>
        root["modules"] is JsonObject { Count: 0 } && modules.Count > 0;

    private string AddModules(string pipeline, List<(string Name, DeclaredValue Entry)> modules) =>
        AddsModules(modules) ? ModuleScaffold.AddEntry(pipeline, "modules", OcppModules.Write(modules), hasOthers: false) : pipeline;

    private void Validate(string edited, SuggestedTopic suggested)
    {
        var before = ConfigurationFile.ReadPipeline(text, file);
        var after = ConfigurationFile.ReadPipeline(edited, file);
        var hasNewProblems = before.Configuration is not null || after.Problems.Count > before.Problems.Count;
        if (after.Configuration is not null || !hasNewProblems) return;
        throw new BadArgumentsException(
            $"{suggested.Text}\n\nThe declarations above conflict with {file}, so the file was not changed. Add them by hand.\n"
            + string.Join('\n', after.Problems));
    }

    private List<string> DescribeChanges(SuggestedTopic suggested, DeclarationMatch match, string zoneLine)
    {
        List<string> lines = [$"Added {string.Join(", ", match.MissingNames)} to {file}."];
        if (AddsModules(match.Modules))
        {
            var names = string.Join(", ", match.Modules.Select(module => module.Name));
            lines.Add($"Added the shipped modules that need only {suggested.Content}: {names}.");
        }
        else if (root["modules"] is JsonObject chosen
            && match.Modules.FindAll(module => !chosen.ContainsKey(module.Name)) is [_, ..] others)
        {
            lines.Add($"The file already has modules, so none were added. {OcppModules.Offer(others, suggested.Content)}");
        }

        lines.AddRange(DescribeUnusedViews(match.Modules, match.MissingNames));
        lines.Add(zoneLine);
        lines.AddRange(suggested.Advice.Where(advice => match.ExistingNames[advice.Declaration] is null).Select(advice => advice.Text));
        return lines;
    }

    private string AddSource(string pipeline, string entry) => root[SharedSources.Name] is JsonObject sources
        ? ModuleScaffold.AddEntry(pipeline, SharedSources.Name, entry, sources.Count > 0)
        : ZoneKey.AddFirst(pipeline, $"\"{SharedSources.Name}\": {{\n{entry}\n  }}");

    // New views of a source must read the messages and have the stations of its other views.
    private static string Like(JsonNode? sibling, string entry)
    {
        var shared = ((string[])["station", ZoneKey.Name, .. Declaration.ReadingKeys]).Where(key => sibling?[key] is not null)
            .Select(key => $"\"{key}\": {sibling![key]!.ToJsonString(ReadableJson.Compact)}, ");
        return entry.Replace("\"ocpp\": ", $"{string.Concat(shared)}\"ocpp\": ", StringComparison.Ordinal);
    }

    private IEnumerable<string> DescribeUnusedViews(List<(string Name, DeclaredValue Entry)> shipped, List<string> added) =>
        from module in shipped
        where (root["modules"] as JsonObject)?.ContainsKey(module.Name) == true
        from view in added.Intersect(Parse(module.Entry.Indented(0))!["topics"]!.AsArray().GetValues<string>())
        select $"Add \"{view}\" to the \"topics\" of {module.Name}, so that the module uses this view.";

    private string DescribeZone(LocalClock? optionZone, PipelineZone? sampleZone)
    {
        const string Advice = "Set it to the zone of your stations, such as \"Europe/Berlin\".";
        if (optionZone is not null)
            return $"Set \"timeZone\" to \"{optionZone.Text}\", as --time-zone specifies."
                + (Zone is { } old && old != optionZone ? $" It was \"{old.Text}\"." : "");
        if (Zone is { } kept) return $"Kept the \"timeZone\" of the file, \"{kept.Text}\".{DescribeConflict(kept, sampleZone)}";

        return sampleZone is null
            ? $"Set \"timeZone\" to \"+00:00\", because the sample shows no local time zone. Modules get their times in this zone. {Advice}"
            : $"Set \"timeZone\" to \"{sampleZone.Zone.Text}\", {sampleZone.Origin}.{sampleZone.Doubt}"
                + (sampleZone.Zone.IsFixed ? " For daylight saving time, use a zone name such as \"Europe/Berlin\"." : "");
    }

    private static JsonObject? Parse(string json) =>
        JsonNode.Parse(
            json, documentOptions: new() { CommentHandling = JsonCommentHandling.Skip, AllowTrailingCommas = true }) as JsonObject;

    // An OCPP view stays the same view if the user changes its options.
    private static JsonNode? Identity(KeyValuePair<string, JsonNode?> declaration)
    {
        var copy = declaration.Value?.DeepClone();
        if (copy is not JsonObject keys) return copy;
        keys["source"] ??= declaration.Key;
        string[] defining = ["source", "ocpp", "transform", "unwrap", "format"];
        return keys.ContainsKey("ocpp") ? new JsonArray([.. defining.Select(key => keys[key]?.DeepClone())]) : keys;
    }

    /// <param name="ExistingNames">For each suggested declaration, the name of the same declaration in the file, or null.</param>
    /// <param name="Modules">The shipped modules that fit, with the names that the declarations have in the file.</param>
    private sealed record DeclarationMatch(
        Dictionary<string, string?> ExistingNames, List<string> MissingNames, List<(string Name, DeclaredValue Entry)> Modules);
}
