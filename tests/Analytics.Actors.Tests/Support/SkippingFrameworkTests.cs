using Xunit.Abstractions;
using Xunit.Sdk;

namespace Analytics.Actors.Tests;

/// <summary>CI has every package, so only this test covers the skip of a test whose server program is missing.</summary>
public class SkippingFrameworkTests
{
    [Fact]
    public void Only_a_missing_package_turns_a_failure_into_a_skip()
    {
        var missing = new MissingPackageException("postgresql");

        Report(missing).ShouldBeOfType<TestSkipped>().Reason.ShouldBe("needs the Debian packages: postgresql");
        Report(new AggregateException(new InvalidOperationException("The fixture threw.", missing))).ShouldBeOfType<TestSkipped>();
        Report(new InvalidOperationException(missing.Message)).ShouldBeOfType<TestFailed>();
    }

    private static IMessageSinkMessage Report(Exception exception)
    {
        var type = Reflector.Wrap(typeof(SkippingFrameworkTests));
        var collection = new TestCollection(new TestAssembly(type.Assembly), collectionDefinition: null, "collection");
        var method = new TestMethod(new TestClass(collection, type), type.GetMethod(nameof(Report), includePrivateMethod: true));
        using var testCase = new XunitTestCase(new NullMessageSink(), TestMethodDisplay.Method, TestMethodDisplayOptions.None, method);
        return SkippingFramework.SkipIfPackageIsMissing(new TestFailed(new XunitTest(testCase, "test"), executionTime: 0, output: "", exception));
    }
}
