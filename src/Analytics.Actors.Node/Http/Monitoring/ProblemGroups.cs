using System.Text.RegularExpressions;

namespace Analytics.Actors.Node.Http.Monitoring;

/// <summary>
/// Groups problems that have the same cause, so that an unavailable broker is one problem instead of one per partition. Reasons count as equal if
/// they differ only in numbers and in the topic name. The details of the first reason are shown.
/// </summary>
internal static partial class ProblemGroups
{
    private const string AnyTopic = "TOPIC";

    /// <summary>The maximum number of names in a list.</summary>
    public const int MaxListed = 5;

    /// <summary>Returns one line for each reason.</summary>
    /// <param name="items">The affected resources and their reasons. A partition has the format TOPIC[3].</param>
    /// <param name="one">The predicate for a single partition, such as "is not being consumed".</param>
    /// <param name="many">The predicate for several partitions, such as "are not being consumed".</param>
    public static IEnumerable<string> OfPartitions(IEnumerable<KeyValuePair<string, string>> items, string one, string many) =>
        items.Select(item => (What: item.Key, Topic: TopicOf(item.Key), Reason: item.Value))
            .OrderBy(item => item.Topic, StringComparer.Ordinal).ThenBy(item => item.What.Length).ThenBy(item => item.What, StringComparer.Ordinal)
            .GroupBy(item => WithoutNumbers(WithoutTopic(item.Reason, item.Topic))).Select(group =>
            {
                var alike = group.ToList();
                var topics = alike.Select(item => item.Topic).Distinct(StringComparer.Ordinal).ToList();
                var first = alike[0];
                if (alike.Count == 1) return $"{first.What} {one}: {first.Reason}";
                var reason = topics.Count == 1 ? first.Reason : WithoutTopic(first.Reason, first.Topic);
                var isSame = alike.TrueForAll(item => (topics.Count == 1 ? item.Reason : WithoutTopic(item.Reason, item.Topic)) == reason);
                return $"{Describe([.. alike.Select(item => item.What)], topics)} {many}: {(isSame ? "" : $"{first.What}: ")}{reason}";
            });

    /// <summary>Groups items whose texts differ only in durations, which each node measures itself, in order of first occurrence.</summary>
    public static IEnumerable<IReadOnlyList<T>> Group<T>(IEnumerable<T> items, Func<T, string> textOf) =>
        items.GroupBy(item => Durations().Replace(textOf(item), "")).Select(group => (IReadOnlyList<T>)[.. group]);

    // Missing ACLs can also affect whole topics or a consumer group.
    private static string Describe(List<string> items, List<string> topics) =>
        items.TrueForAll(IsPartition) ? $"{items.Count} partitions of {Listed(topics)}" : Listed(items);

    /// <summary>Joins the first <see cref="MaxListed"/> names and appends the number of remaining names.</summary>
    public static string Listed(IReadOnlyList<string> names) =>
        string.Join(", ", names.Take(MaxListed)) + (names.Count > MaxListed ? $" and {names.Count - MaxListed} more" : "");

    private static bool IsPartition(string item) => item.EndsWith(']');

    private static string WithoutTopic(string reason, string topic) => reason.Replace(topic, AnyTopic, StringComparison.Ordinal);

    private static string TopicOf(string partition) => IsPartition(partition) && partition.LastIndexOf('[') is var at and > 0 ? partition[..at] : partition;

    private static string WithoutNumbers(string text) => Numbers().Replace(text, "0");

    [GeneratedRegex(@"\d+(\.\d+)?")]
    private static partial Regex Numbers();

    [GeneratedRegex(@"(?<![\w-])\d+(\.\d+)? (ms|s|min|h)\b")]
    private static partial Regex Durations();
}
