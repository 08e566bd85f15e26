using System.Reflection;
using Xunit.Abstractions;
using Xunit.Sdk;

namespace Analytics.Actors.Tests;

/// <summary>Thrown by a test or its fixture if a server program is not installed. The test is then reported as skipped.</summary>
internal sealed class MissingPackageException(string needed, string detail) : Exception($"needs {needed}: {detail}")
{
    public MissingPackageException(string package) : this("the Debian packages", package)
    {
    }
}

/// <summary>
/// Reports a <see cref="MissingPackageException"/> as a skip. An attribute cannot express that condition, because the same test often runs on
/// SQLite and on PostgreSQL, and xunit 2 cannot skip a running test.
/// </summary>
public sealed class SkippingFramework(IMessageSink diagnostics) : XunitTestFramework(diagnostics)
{
    internal static IMessageSinkMessage SkipIfPackageIsMissing(IMessageSinkMessage message)
    {
        if (message is not ITestFailed failed) return message;
        var index = Array.IndexOf(failed.ExceptionTypes, typeof(MissingPackageException).FullName);
        return index < 0 ? failed : new TestSkipped(failed.Test, failed.Messages[index]);
    }

    protected override ITestFrameworkExecutor CreateExecutor(AssemblyName assemblyName) =>
        new Executor(assemblyName, SourceInformationProvider, DiagnosticMessageSink);

    private sealed class Executor(AssemblyName assembly, ISourceInformationProvider source, IMessageSink diagnostics)
        : XunitTestFrameworkExecutor(assembly, source, diagnostics)
    {
        protected override void RunTestCases(
            IEnumerable<IXunitTestCase> testCases, IMessageSink executionMessageSink, ITestFrameworkExecutionOptions executionOptions) =>
            base.RunTestCases(testCases, new Sink(executionMessageSink), executionOptions);
    }

    private sealed class Sink(IMessageSink inner) : LongLivedMarshalByRefObject, IMessageSink
    {
        public bool OnMessage(IMessageSinkMessage message) => inner.OnMessage(SkipIfPackageIsMissing(message));
    }
}
