using System.Text.RegularExpressions;
using Analytics.Actors.Tests;

namespace Analytics.Actors.Integration.Support;

/// <summary>
/// An Apache Kafka distribution that an environment variable names. The value is an unpacked distribution with a <c>libs</c> folder, or a
/// plain folder of jars. A relative path starts at the root of the checkout.
/// </summary>
internal sealed partial class RealKafka
{
    private readonly string variable;
    private readonly string? folder;

    private RealKafka(string variable)
    {
        this.variable = variable;
        if (Environment.GetEnvironmentVariable(variable) is { Length: > 0 } value)
            folder = Path.GetFullPath(value, SharedData.Checkout ?? Environment.CurrentDirectory);
    }

    /// <summary>The distribution that all real-Kafka tests use.</summary>
    public static RealKafka Current { get; } = new("ANALYTICS_TEST_KAFKA");

    /// <summary>A second distribution, for the test of the oldest supported version.</summary>
    public static RealKafka Old { get; } = new("ANALYTICS_TEST_OLD_KAFKA");

    public string ClassPath => Path.Combine(Jars, "*");

    public Version Version => FindVersion() ?? throw new InvalidOperationException(
        $"{variable}={folder}: found no kafka_*.jar in this folder or in its libs folder. Set the variable to an unpacked Apache Kafka distribution.");

    /// <summary>KRaft is production-ready since Kafka 3.3. Older brokers run with ZooKeeper.</summary>
    public bool UsesKRaft => Version >= new Version(3, 3);

    public string Jars => folder is null
        ? throw new InvalidOperationException(SkipReason())
        : Directory.Exists(Path.Combine(folder, "libs")) ? Path.Combine(folder, "libs") : folder;

    /// <summary>Returns why a test is skipped, or null if it runs. A wrong path is no reason to skip: the test runs and fails.</summary>
    /// <param name="since">The oldest Kafka version that the test supports.</param>
    public string? SkipReason(string? since = null)
    {
        if (folder is null) return $"needs a real Kafka: set {variable} to an unpacked Apache Kafka distribution";
        return since is not null && FindVersion() is { } version && version < Version.Parse(since)
            ? $"needs Kafka {since} or later, but {variable} names Kafka {version}"
            : null;
    }

    private Version? FindVersion() => Directory.Exists(Jars)
        ? Directory.EnumerateFiles(Jars).Select(jar => BrokerJar().Match(Path.GetFileName(jar))).Where(match => match.Success)
            .Select(match => Version.Parse(match.Groups["version"].Value)).FirstOrDefault()
        : null;

    // For example kafka_2.13-4.0.0.jar, where 2.13 is the Scala version.
    [GeneratedRegex(@"^kafka_[\d.]+-(?<version>\d+\.\d+\.\d+).*\.jar$")]
    private static partial Regex BrokerJar();
}

/// <summary>A fact that needs <see cref="RealKafka.Current"/>. Without that distribution the test is skipped.</summary>
[AttributeUsage(AttributeTargets.Method)]
internal sealed class RealKafkaFactAttribute : FactAttribute
{
    /// <param name="since">The oldest Kafka version that the test supports.</param>
    public RealKafkaFactAttribute(string? since = null) => Skip = RealKafka.Current.SkipReason(since);
}

/// <summary>A theory that needs <see cref="RealKafka.Current"/>. Without that distribution the test is skipped.</summary>
[AttributeUsage(AttributeTargets.Method)]
internal sealed class RealKafkaTheoryAttribute : TheoryAttribute
{
    public RealKafkaTheoryAttribute() => Skip = RealKafka.Current.SkipReason();
}

/// <summary>A fact that needs <see cref="RealKafka.Old"/>. Without that distribution the test is skipped.</summary>
[AttributeUsage(AttributeTargets.Method)]
internal sealed class OldKafkaFactAttribute : FactAttribute
{
    public OldKafkaFactAttribute() => Skip = RealKafka.Old.SkipReason();
}
