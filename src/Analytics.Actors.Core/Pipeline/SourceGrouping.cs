using Analytics.Actors.Core.Configuration;

namespace Analytics.Actors.Core.Pipeline;

/// <summary>Groups the declarations and lookups of a pipeline by their Kafka topic, and validates that they can share it.</summary>
internal static class SourceGrouping
{
    /// <summary>Marks the derived declarations in <paramref name="topics"/>, and returns their sources and the device windows.</summary>
    public static (Dictionary<string, SourceConfiguration> Sources, Dictionary<string, TopicConfiguration> DeviceWindows) Resolve(
        OrderedDictionary<string, TopicConfiguration> topics, IReadOnlyDictionary<string, TopicConfiguration> lookups,
        OrderedDictionary<string, ConfigurationObject> declarations, ConfigurationObject lookupSections)
    {
        var sources = new Dictionary<string, SourceConfiguration>(StringComparer.Ordinal);
        var windows = lookups.Values.ToDictionary(window => window.Name, StringComparer.Ordinal);
        foreach (var group in topics.Values.Concat(lookups.Values.Where(window => window.Source is not null))
            .GroupBy(topic => topic.SourceName).ToList())
        {
            if (group.ToList() is [var only] && SourceConfiguration.IsPlain(only) && only is { IsTable: false, KeyFormat: KeyFormat.Unstated }) continue;
            var members = group.Select(
                topic => topic.IsDeviceWindow ? topic : topics[topic.Name] = topic with { IsDerived = true }).ToList();
            // The output topic of a module need not be declared.
            var sections = members.ConvertAll(topic => topic.IsDeviceWindow ? lookupSections.Section(topic.Lookup!.Name)
                : declarations.GetValueOrDefault(topic.Name) ?? ConfigurationObject.Of(default, "", new ConfigurationProblems("")));
            Validate(group.Key, members, sections, topics.GetValueOrDefault(group.Key));

            var protocol = members[0].Protocol;
            var deviceWindows = members.Where(topic => topic.View is not null)
                .GroupBy(topic => (topic.Transform, topic.Entries?.Rule, Wrappings.Write(topic.Unwrap)))
                .Select((views, index) =>
                    DeviceWindowOf($"{group.Key}#{protocol.Key}{(index == 0 ? "" : index + 1)}", [.. views])).ToList();
            foreach (var window in deviceWindows) windows.Add(window.Name, window);
            foreach (var window in members.Where(topic => topic.IsTable).SelectMany(TableWindows.Of)) windows.Add(window.Name, window);
            var settings = members[0] with
            {
                Name = group.Key,
                AllowsZeroId = members.Exists(topic => topic.AllowsZeroId),
                Keyed = Shared("keyed", topic => topic.Keyed),
                Start = Shared("start", topic => topic.Start),
                WarmMs = Shared("warm", topic => topic.WarmMs),
                OutOfRange = Shared("outOfRange", topic => topic.OutOfRange),
                Order = Shared("order", topic => topic.Order),
                Registry = Shared("schemaRegistry", topic => topic.Registry),
                KeyFormat = Shared("keyFormat", topic => topic.KeyFormat),
                HeaderFormat = Shared("headerFormat", topic => topic.HeaderFormat),
            };
            if (settings.Start.Kind == StartKind.Earliest)
            {
                foreach (var (_, section) in members.Zip(sections).Where(member => member.First.Start.Kind != StartKind.Earliest))
                    section.Find("warm")?.Warn($"has no effect, because another reader of \"{group.Key}\" starts at \"earliest\"");
            }

            protocol.ValidateViews([.. members.Zip(sections).Where(member => member.First.View is not null)], settings.Keyed);
            sources.Add(group.Key, new SourceConfiguration(settings, [.. members.Where(topic => topic.View is null), .. deviceWindows]));

            // A source has one position, so a key that one reader sets applies to all readers.
            T Shared<T>(string key, Func<TopicConfiguration, T> valueOf)
            {
                var given = members.Zip(sections).Where(member => member.Second.Has(key)).ToList();
                var value = valueOf(given.Count > 0 ? given[0].First : members.Find(topic => topic.IsDeviceWindow) ?? members[0]);
                foreach (var (_, section) in given.Where(member => !Equals(valueOf(member.First), value)))
                    section.Forbid(key, true, $"must be the same as in {given[0].Second.Path}, because both read topic \"{group.Key}\"");
                return value;
            }
        }

        return (sources, windows);
    }

    private static void Validate(
        string source, List<TopicConfiguration> members, List<ConfigurationObject> sections, TopicConfiguration? namesake)
    {
        foreach (var (topic, section) in members.Zip(sections))
        {
            if (topic.OutputOf is not null)
            {
                foreach (var key in (string[])["source", "transform", "keyFormat", topic.Protocol.Key])
                    section.Forbid(key, true, "does not apply to the output topic of a module");
                section.Forbid("station", topic.Lookup is not null, "cannot use a lookup in the output topic of a module");
            }
            else if (namesake is { OutputOf: { } module })
            {
                section.Forbid("source", true, $"is the output topic of module \"{module}\". Use \"dependsOn\" to read its results");
            }
            else if (namesake is not null && namesake.SourceName != source)
            {
                section.Forbid(
                    "source", true, $"is also the name of a declaration that reads \"{namesake.SourceName}\". Rename that declaration");
            }

            section.Forbid("scope", topic.Scope == TopicScope.Global && members.Count > 1, "a global topic cannot share its source");
        }
    }

    private static TopicConfiguration DeviceWindowOf(string name, List<TopicConfiguration> views) => new()
    {
        Name = name, Source = views[0].SourceName, Transform = views[0].Transform, Unwrap = views[0].Unwrap, IdCase = views[0].IdCase,
        Protocol = views[0].Protocol, Entries = views[0].Entries,
        Envelope = [new(EnvelopeKind.Object), new(EnvelopeKind.List)], StationPaths = [views[0].Protocol.DeviceField],
        TimeZone = views.Select(view => view.TimeZone).FirstOrDefault(zone => zone is not null),
        LatenessMs = views.Max(view => view.LatenessMs),
        Views = views, IsDeviceWindow = true, IsDerived = true, Triggers = false, AllowsZeroId = views.Exists(view => view.AllowsZeroId),
    };
}
