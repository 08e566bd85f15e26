using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Windows;

namespace Analytics.Actors.Engine.Stations;

/// <summary>The status of a topic in a captured input. The numbers are persisted and must not change.</summary>
internal enum TopicStatus
{
    Missing = 0,
    Available = 1,

    /// <summary>The window's data does not fit the shape. The module is called, and its input lists the topic as failed.</summary>
    Failed = 2,

    /// <summary>Shaping threw an unexpected exception. The call fails.</summary>
    Faulted = 3,
}

/// <summary>
/// One topic's data in a captured input. <paramref name="Version"/> is the version of the window that it was shaped from.
/// </summary>
internal readonly record struct CapturedTopic(
    string Topic, TopicStatus Status, string Reason, double AgeSeconds, InputFragment? Fragment, TopicWindow? Window, long Version)
{
    /// <summary>True if no window holds this data in its current state, so a checkpoint must store the captured fragment.</summary>
    public bool IsSuperseded => Window is null ? Fragment is not null : Window.Version != Version;

    /// <summary>
    /// True if the topic is the output of a module that has no result for the data of this input. The topic is then missing. Only a call that release
    /// 0.10 has stored can have the previous result instead.
    /// </summary>
    public bool IsStale { get; init; }

    public static CapturedTopic WithoutResult(string output) => new(output, TopicStatus.Missing, "", 0, null, null, 0) { IsStale = true };
}

/// <summary>
/// A snapshot of a module's input at trigger time. Its immutable fragments are shared with the windows that created them.
/// </summary>
internal sealed record CapturedInput(long TimeMs, CapturedTopic[] Topics)
{
    /// <summary>Null for an input that was loaded from the store.</summary>
    internal InputCache? Cache { get; init; }

    /// <summary>The node's time at the capture, which measures how long the call waits. In a backlog, it is later than <see cref="TimeMs"/>.</summary>
    public long NodeTimeMs { get; init; } = TimeMs;

    /// <summary>The topics that have no data, or only the previous output of their module.</summary>
    public IReadOnlyList<string> Without
    {
        get
        {
            foreach (ref readonly var topic in Topics.AsSpan())
                if (IsWithout(topic)) return NamesOf(IsWithout);
            return [];

            static bool IsWithout(CapturedTopic topic) => topic.Status != TopicStatus.Available || topic.IsStale;
        }
    }

    /// <summary>Creates the input that the module receives.</summary>
    /// <exception cref="ShapeException">A topic is <see cref="TopicStatus.Faulted"/>.</exception>
    public ModuleInput ToModuleInput(string station, EventSpan? span, ReadOnlyMemory<byte> state, CallCause cause = default)
    {
        var count = 0;
        foreach (ref readonly var topic in Topics.AsSpan())
        {
            if (topic.Status == TopicStatus.Faulted) throw new ShapeException(topic.Reason);
            if (topic is { Status: TopicStatus.Available, Fragment: not null }) count++;
        }

        var fragments = new TopicFragment[count];
        count = 0;
        foreach (ref readonly var topic in Topics.AsSpan())
            if (topic is { Status: TopicStatus.Available, Fragment: not null }) fragments[count++] = new TopicFragment(topic.Topic, topic.Fragment);
        var owners = Cache?.Owners.Of(fragments) ?? new FieldOwners(fragments);
        var overwritten = owners.FindOverwritten(fragments);
        var quality = overwritten.Count == 0 ? Cache?.FindQuality(Topics) : null;
        if (quality is null)
        {
            quality = QualityOf(overwritten);
            Cache?.Remember(Topics, quality);
        }

        return new ModuleInput(station, TimeMs, fragments, quality, owners) { Span = span, State = state, Cause = cause };
    }

    private DataQuality QualityOf(IReadOnlyList<string> overwritten)
    {
        var (availableCount, filledCount, rangesCount) = (0, 0, 0);
        foreach (ref readonly var topic in Topics.AsSpan())
        {
            if (topic.Status != TopicStatus.Available) continue;
            availableCount++;
            if (topic.Fragment?.FilledPeriods is not null) filledCount++;
            if (topic.Fragment?.FilledRanges is [_, ..]) rangesCount++;
        }

        var ages = new KeyValuePair<string, double>[availableCount];
        var filled = filledCount == 0 ? [] : new KeyValuePair<string, int>[filledCount];
        var filledRanges = rangesCount == 0 ? [] : new KeyValuePair<string, IReadOnlyList<Range>>[rangesCount];
        (availableCount, filledCount, rangesCount) = (0, 0, 0);
        List<KeyValuePair<string, string>>? failed = null;
        foreach (ref readonly var topic in Topics.AsSpan())
        {
            if (topic.Status == TopicStatus.Failed) (failed ??= []).Add(KeyValuePair.Create(topic.Topic, topic.Reason));
            if (topic.Status != TopicStatus.Available) continue;
            ages[availableCount++] = KeyValuePair.Create(topic.Topic, topic.AgeSeconds);
            if (topic.Fragment?.FilledPeriods is { } periods) filled[filledCount++] = KeyValuePair.Create(topic.Topic, periods);
            if (topic.Fragment?.FilledRanges is [_, ..] ranges) filledRanges[rangesCount++] = KeyValuePair.Create(topic.Topic, ranges);
        }

        return new DataQuality
        {
            AvailableTopics = NamesOf(static topic => topic.Status == TopicStatus.Available),
            MissingTopics = NamesOf(static topic => topic.Status is not (TopicStatus.Available or TopicStatus.Failed)),
            StaleTopics = NamesOf(static topic => topic is { Status: TopicStatus.Available, IsStale: true }),
            FailedTopics = failed ?? (IReadOnlyList<KeyValuePair<string, string>>)[],
            TotalTopics = Topics.Length,
            // Several inputs share these lists.
            AgeSeconds = Array.AsReadOnly(ages),
            FilledPeriods = Array.AsReadOnly(filled),
            FilledRanges = Array.AsReadOnly(filledRanges),
            Overwritten = overwritten,
        };
    }

    private IReadOnlyList<string> NamesOf(Func<CapturedTopic, bool> isListed)
    {
        var lists = Cache?.TopicLists ?? new TopicLists();
        foreach (ref readonly var topic in Topics.AsSpan())
            if (isListed(topic)) lists.Add(topic.Topic);
        return lists.Take();
    }
}
