using Analytics.Actors.Tests;

namespace Analytics.Actors.Integration.Support;

/// <summary>A fact that needs <see cref="RealKafka.Current"/>, the jars of Kafka Streams and a JDK. Without them it is skipped.</summary>
[AttributeUsage(AttributeTargets.Method)]
internal sealed class KafkaStreamsFactAttribute : FactAttribute
{
    private const string Variable = "ANALYTICS_TEST_KAFKA_STREAMS";

    public KafkaStreamsFactAttribute() => Skip = RealKafka.Current.SkipReason(since: "4.4") ?? MissingRequirement();

    /// <summary>The folders with the jars. A complete distribution needs no second folder.</summary>
    public static IReadOnlyList<string> Libraries => Environment.GetEnvironmentVariable(Variable) is { Length: > 0 } extra
        ? [RealKafka.Current.Jars, Path.GetFullPath(extra, SharedData.Checkout ?? Environment.CurrentDirectory)]
        : [RealKafka.Current.Jars];

    private static string? MissingRequirement()
    {
        if (Libraries.All(folder => Directory.Exists(folder) && Directory.GetFiles(folder, "kafka-streams-*.jar").Length == 0))
            return $"needs Kafka Streams: set {Variable} to a folder with the jars kafka-streams and rocksdbjni";
        var folders = Environment.GetEnvironmentVariable("JAVA_HOME") is { Length: > 0 } home
            ? [Path.Combine(home, "bin")]
            : (Environment.GetEnvironmentVariable("PATH") ?? "").Split(Path.PathSeparator);
        return folders.Any(folder => File.Exists(Path.Combine(folder, "javac"))) ? null : "needs javac: install JDK 17 or later";
    }
}
