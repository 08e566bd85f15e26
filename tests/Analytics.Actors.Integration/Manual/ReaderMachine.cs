using System.Runtime.Versioning;
using Analytics.Actors.Integration.Support;
using Analytics.Actors.Tests;

namespace Analytics.Actors.Integration.Manual;

/// <summary>
/// The machine of a reader who follows a page: a temporary home folder, <c>analytics</c> on the PATH, and private ports in place of the
/// default ports. Each shell block runs in a new shell, in the directory where the previous block ended. The first block runs in the home folder.
/// </summary>
[SupportedOSPlatform("linux")]
internal sealed class ReaderMachine : IDisposable
{
    // A page uses this address for an HTTP service that the reader starts.
    private const string PrintedServiceAddress = "127.0.0.1:5080";

    // The suite "manual" installs the wheel in this virtual environment.
    private static readonly string? Venv = Environment.GetEnvironmentVariable("ANALYTICS_TEST_VENV");

    private static readonly (string Name, string Value)[] DotnetEnvironment =
    [
        // NuGet prefers this variable to HOME, so it finds the real user's configuration and package cache.
        ("DOTNET_CLI_HOME", Environment.GetEnvironmentVariable("DOTNET_CLI_HOME") ?? Environment.GetFolderPath(Environment.SpecialFolder.UserProfile)),
        // Build servers would outlive the test.
        ("MSBUILDDISABLENODEREUSE", "1"), ("DOTNET_CLI_USE_MSBUILD_SERVER", "0"), ("UseSharedCompilation", "false"),
        // The SDK and ONNX Runtime send telemetry by default.
        ("DOTNET_CLI_TELEMETRY_OPTOUT", "1"), ("ORT_DISABLE_TELEMETRY", "1"),
        ("DOTNET_CLI_UI_LANGUAGE", "en"),
        // Without this, dotnet test warns in a container, which has no /run/user.
        ("VSTEST_ARTIFACTS_BASE_DIRECTORY", Path.GetTempPath()),
    ];

    private readonly TestFolder home = new();
    private readonly ReservedPort brokerPort = new(), httpPort = new(), servicePort = new();
    private readonly List<AnalyticsProcess> terminals = [];
    private readonly string page;
    private readonly (string Name, string Value)[] environment;
    private string directory;

    /// <param name="variables">Replace the environment variables of the same name.</param>
    public ReaderMachine(string page, params IReadOnlyList<(string Name, string Value)> variables)
    {
        this.page = page;
        Janitor.WatchFolder(home.Path);
        directory = home.Path;
        var commands = Directory.CreateDirectory(home.File("bin")).FullName;
        WriteLauncher(Path.Combine(commands, "analytics"));
        environment =
        [
            ("HOME", home.Path), ("PATH", $"{commands}:{Venv ?? "/usr"}/bin:{Environment.GetEnvironmentVariable("PATH")}"),
            ("KAFKA_BOOTSTRAP_SERVERS", $"127.0.0.1:{brokerPort.Number}"), ("ANALYTICS_ADDRESS", $"127.0.0.1:{httpPort.Number}"),
            ("ANALYTICS__Http__Port", $"{httpPort.Number}"), ("ANALYTICS__Metrics__Port", "0"), ("ANALYTICS__Grpc__Port", "0"),
            ("ANALYTICS__Cluster__Port", "0"), .. DotnetEnvironment, .. variables,
        ];
    }

    /// <summary>Makes the home folder look like a clone that has <c>./analytics</c> and one folder of the checkout.</summary>
    public void UseClone(string folder)
    {
        WriteLauncher(home.File("analytics"));
        foreach (var file in Directory.EnumerateFiles(ManualPage.InCheckout(folder), "*", SearchOption.AllDirectories))
        {
            var path = Path.GetRelativePath(ManualPage.InCheckout(""), file);
            var isBuildOutput = path.Split('/').Any(name => name is "bin" or "obj");
            if (!isBuildOutput) Save(new FileStep(0, path, File.ReadAllText(file)));
        }
    }

    public async Task FollowAsync(IEnumerable<PageStep> steps)
    {
        foreach (var step in steps)
        {
            if (step is FileStep file) Save(file);
            else await RunAsync((CommandStep)step);
            foreach (var terminal in terminals) terminal.HasExited.ShouldBeFalse($"{page}:{step.Line}: a background command {terminal.State()}");
        }
    }

    public void Dispose()
    {
        foreach (var terminal in Enumerable.Reverse(terminals)) terminal.Dispose();
        brokerPort.Dispose();
        httpPort.Dispose();
        servicePort.Dispose();
        home.Dispose();
    }

    private void Save(FileStep file)
    {
        var path = Path.Combine(directory, file.Path);
        Directory.CreateDirectory(Path.GetDirectoryName(path)!);
        File.WriteAllText(path, WithPrivatePort(file.Content));
    }

    private async Task RunAsync(CommandStep command)
    {
        var (code, output) = ((int?)null, "");
        switch (command.Mode)
        {
            case RunMode.Background:
                var terminal = Start(command.Script);
                terminals.Add(terminal);
                await Wait.UntilAsync(() => IsAsPrinted(output = terminal.Output), Waiting.Timeout, Failure);
                break;
            case RunMode.Retry:
                await Wait.UntilAsync(SucceedsAsync, Waiting.Timeout, Failure);
                break;
            default:
                if (!await SucceedsAsync()) Assert.Fail(Failure());
                break;
        }

        async Task<bool> SucceedsAsync()
        {
            var lastDirectory = home.File("last-directory");
            using var shell = Start($"{command.Script}pwd > '{lastDirectory}'\n");
            (code, output) = (await shell.ExitAsync(Waiting.Timeout), shell.Output);
            if (code != 0) return false;
            directory = (await File.ReadAllTextAsync(lastDirectory)).TrimEnd('\n');
            return IsAsPrinted(output);
        }

        bool IsAsPrinted(string actual) => command.Output is null || PrintedOutput.Matches(command.Output, actual);

        string Failure() =>
            $"{page}:{command.Line}:\n{command.Script}--- the page prints:\n{command.Output}--- the real output (exit code {code}):\n{output}\n"
            + string.Concat(terminals.Select(terminal => $"--- a background command {terminal.State()}"));
    }

    private AnalyticsProcess Start(string script) => AnalyticsProcess.Start(
        directory, environment, ["-c", $"exec 2>&1; set -eo pipefail; unset ANALYTICS_TOKEN DEMO_BOOTSTRAP\n{WithPrivatePort(script)}"], program: "bash");

    private string WithPrivatePort(string text) => text.Replace(PrintedServiceAddress, $"127.0.0.1:{servicePort.Number}", StringComparison.Ordinal);

    // No environment variable sets the broker's port, so this script adds the option.
    private void WriteLauncher(string path)
    {
        var program = Venv is not null ? $"'{Venv}/bin/analytics'" : AnalyticsProcess.ShellCommand;
        File.WriteAllText(path, $"""
            #!/bin/sh
            [ "$1" != broker ] || set -- "$@" --port {brokerPort.Number}
            exec {program} "$@"

            """);
        File.SetUnixFileMode(path, UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute);
    }
}
