using System.ComponentModel;
using System.Diagnostics;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Tool.Terminal;

namespace Analytics.Actors.Workshop.Bench.Peers;

/// <summary>Compiles the Kafka Streams jobs into a temporary folder and starts them. The folder also holds their state.</summary>
/// <param name="libraries">The folders with the jars.</param>
/// <param name="javaHome">The folder of a JDK. Without one, the JDK on the PATH is used.</param>
internal sealed class JavaJobs(IReadOnlyList<string> libraries, string? javaHome) : IDisposable
{
    private const string LibrariesRemedy =
        "Download Apache Kafka 4.4 from https://kafka.apache.org/downloads, and pass its folder \"libs\".";

    private static readonly string[] RequiredJars = ["kafka-streams", "kafka-clients", "rocksdbjni", "jackson-databind", "slf4j-api"];

    private readonly DirectoryInfo folder = Directory.CreateTempSubdirectory("analytics-bench-");

    public static string SourceFolder => Path.Combine(AppContext.BaseDirectory, "kafka-streams");

    private string ClassPath =>
        string.Join(Path.PathSeparator, libraries.Select(library => Path.Combine(library, "*")).Prepend(folder.FullName));

    public static void CheckLibraries(IReadOnlyList<string> libraries)
    {
        if (libraries.Count == 0) throw new BadArgumentsException($"\"kafka-streams\" needs --kafka-libs FOLDER. {LibrariesRemedy}");
        if (libraries.FirstOrDefault(library => !Directory.Exists(library)) is { } absent)
            throw new BadArgumentsException($"--kafka-libs {absent}: The folder does not exist. {LibrariesRemedy}");
        var missing = RequiredJars.Select(name => $"{name}-*.jar")
            .Where(jar => !libraries.Any(library => Directory.EnumerateFiles(library, jar).Any())).ToList();
        if (missing.Count > 0)
            throw new BadArgumentsException(
                $"--kafka-libs {string.Join(", ", libraries)}: Cannot find {string.Join(", ", missing)}. {LibrariesRemedy}");
    }

    public async Task CompileAsync(CancellationToken cancellation)
    {
        var sources = Directory.GetFiles(SourceFolder, "*.java");
        var start = Tool("javac", ["--release", "17", "-proc:none", "-cp", ClassPath, "-d", folder.FullName, .. sources]);
        try
        {
            using var compiler = Process.Start(start)!;
            var errors = await compiler.StandardError.ReadToEndAsync(cancellation).ConfigureAwait(false);
            await compiler.WaitForExitAsync(cancellation).ConfigureAwait(false);
            if (compiler.ExitCode != 0)
                throw new BenchFailedException(
                    $"Cannot compile the Kafka Streams jobs. Use JDK 17 or later and the jars of Apache Kafka 4.4.\n{errors.TrimEnd()}");
        }
        catch (Win32Exception)
        {
            throw new BenchFailedException(
                $"Cannot start \"{start.FileName}\". Install JDK 17 or later, and set JAVA_HOME to it or add it to the PATH.");
        }
    }

    /// <param name="arguments">See Job.java.</param>
    public BenchProcess Start(string mainClass, params IEnumerable<string> arguments) =>
        new($"java {mainClass}", Tool("java", [$"-Djava.io.tmpdir={folder.FullName}", "-cp", ClassPath, mainClass, .. arguments]));

    public string StateFolderOf(int instance) => Path.Combine(folder.FullName, $"state-{instance}");

    public void Dispose() => folder.Delete(recursive: true);

    private ProcessStartInfo Tool(string name, IEnumerable<string> arguments) =>
        SelfLauncher.At(string.IsNullOrEmpty(javaHome) ? name : Path.Combine(javaHome, "bin", name), arguments);
}
