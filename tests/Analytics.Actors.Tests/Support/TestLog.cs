using System.Diagnostics;
using System.Globalization;
using System.Reflection;
using Microsoft.Extensions.Logging;
using Xunit.Sdk;

namespace Analytics.Actors.Tests;

/// <summary>
/// The log file of one node or process, in the folder of the test that started it. ANALYTICS_LOGS names the parent folder. Without that
/// variable, nothing is written. Each line is written at once, so that it survives a crash of the test host.
/// </summary>
internal sealed class TestLog
{
    private static readonly string? Root =
        Environment.GetEnvironmentVariable("ANALYTICS_LOGS") is { Length: > 0 } folder ? Path.GetFullPath(folder, SharedData.Checkout!) : null;

    private static readonly AsyncLocal<string> CurrentTest = new();
    private static int count;

    private readonly Lock gate = new();
    private readonly string? file;

    public TestLog(string name) : this(Root, name)
    {
    }

    public TestLog(string? root, string name)
    {
        if (root is null) return;
        file = Path.Combine(root, CurrentTest.Value ?? CallingClass(), $"{Interlocked.Increment(ref count):0000}-{name}.log");
    }

    /// <summary>Returns the path for a process that appends to the log itself, or null if logs are not kept.</summary>
    public string? PreparePath()
    {
        if (file is not null) Directory.CreateDirectory(Path.GetDirectoryName(file)!);
        return file;
    }

    public void Write(string line)
    {
        if (PreparePath() is not { } path) return;
        lock (gate) File.AppendAllText(path, $"{line}\n");
    }

    public void Write(LogLevel level, string message) =>
        Write(string.Create(CultureInfo.InvariantCulture, $"{DateTime.UtcNow:HH:mm:ss.fff} {level.ToString().ToUpperInvariant()} {message}"));

    // xunit runs constructors and fixtures before it announces a test, so their logs belong to the outermost class on the stack.
    private static string CallingClass() => new StackTrace().GetFrames().Select(frame => frame.GetMethod()?.DeclaringType)
        .Last(type => type?.Assembly == typeof(TestLog).Assembly)!.FullName!.Split('+')[0];

    /// <summary>Assigns the logs that a test creates to that test.</summary>
    [AttributeUsage(AttributeTargets.Assembly)]
    internal sealed class PerTestAttribute : BeforeAfterTestAttribute
    {
        public override void Before(MethodInfo methodUnderTest) =>
            CurrentTest.Value = $"{methodUnderTest.ReflectedType!.FullName}.{methodUnderTest.Name}";
    }
}
