using Microsoft.Extensions.Logging;

namespace Analytics.Actors.Tests.Tidy;

/// <summary>Tests what test.sh relies on to find the logs of a failed test, and to decide whether it may repeat the test.</summary>
public sealed class TestSupportTests : IDisposable
{
    private readonly DirectoryInfo logs = Directory.CreateTempSubdirectory("test-logs-");

    public TestSupportTests() => new TestLog(logs.FullName, "fixture").Write("started");

    [Fact]
    public async Task A_log_is_in_the_folder_of_its_test_or_else_of_its_class()
    {
        await Task.Run(() => new TestLog(logs.FullName, "node-1").Write(LogLevel.Warning, "lagging"));

        Read(typeof(TestSupportTests).FullName!).ShouldBe("started\n");
        Read($"{typeof(TestSupportTests).FullName}.{nameof(A_log_is_in_the_folder_of_its_test_or_else_of_its_class)}").ShouldEndWith(" WARNING lagging\n");

        string Read(string folder) => File.ReadAllText(Directory.GetFiles(Path.Combine(logs.FullName, folder), "*.log").ShouldHaveSingleItem());
    }

    [Fact]
    public async Task Only_the_unmet_condition_of_a_setup_becomes_a_timeout()
    {
        (await Record.ExceptionAsync(Task.FromException(new ConditionNotMetException("no start")).AsSetupAsync)).ShouldBeOfType<TimeoutException>();
        (await Record.ExceptionAsync(Task.FromException(new IOException("broken")).AsSetupAsync)).ShouldBeOfType<IOException>();
    }

    public void Dispose() => logs.Delete(recursive: true);
}
