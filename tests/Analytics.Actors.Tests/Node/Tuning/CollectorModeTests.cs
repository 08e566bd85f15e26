using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using Analytics.Actors.Node.Tuning;
using Analytics.Actors.Tool.Terminal;

namespace Analytics.Actors.Tests.Node.Tuning;

/// <summary>Tests which garbage collector a node selects.</summary>
public class CollectorModeTests
{
    [Theory]
    [InlineData(1, "", "")]
    [InlineData(2, "", "")]
    [InlineData(3, "", "DOTNET_gcServer DOTNET_GCNoAffinitize")]
    [InlineData(8, "DOTNET_GCHeapCount", "DOTNET_gcServer DOTNET_GCNoAffinitize")]
    [InlineData(8, "DOTNET_gcServer", "")]
    [InlineData(8, "COMPlus_gcServer", "")]
    [InlineData(8, "DOTNET_GCNoAffinitize", "DOTNET_gcServer")]
    [InlineData(8, "DOTNET_GCHeapAffinitizeRanges", "DOTNET_gcServer")]
    public void Variables_depend_on_the_processors_and_never_override_those_of_the_user(int processors, string set, string added) =>
        string.Join(' ', CollectorMode.VariablesFor(processors, name => name == set ? "0" : null).Select(variable => variable.Name)).ShouldBe(added);

    [Theory]
    [InlineData(2, null, false)]
    [InlineData(4, null, true)]
    [InlineData(4, "0", false)]
    [Trait("Tier", "Gate")]
    public async Task A_node_keeps_its_process_id_arguments_and_diagnostics_with_either_collector(int processors, string? gcServer, bool isServer)
    {
        var folder = Directory.CreateTempSubdirectory("gc \u00e4 ").FullName;
        // Nothing listens on this port, so the node waits for its brokers.
        using var broker = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        broker.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        string[] settings = [$"kafka.bootstrapServers={broker.LocalEndPoint}", $"store.path={folder}/node.db", "http.port=0", "metrics.port=0"];
        var start = SelfLauncher.With(["node", SelfLauncher.UntilInputEnds, .. settings.SelectMany(setting => new[] { "--set", setting })]);
        start.WorkingDirectory = folder;
        (start.Environment["DOTNET_PROCESSOR_COUNT"], start.Environment["DOTNET_gcServer"], start.Environment["TMPDIR"]) = ($"{processors}", gcServer, folder);
        using var node = Process.Start(start)!;
        try
        {
            var errors = node.StandardError.ReadToEndAsync();
            List<string> lines = [];
            while (!lines.Exists(line => line.Contains($"{folder}/node.db", StringComparison.Ordinal)))
                lines.Add(await node.StandardOutput.ReadLineAsync().EventuallyAsync() ?? throw new InvalidOperationException(await errors));
            // The runtime never uses the server collector on a machine with one processor.
            var expected = isServer && OperatingSystem.IsLinux() && Environment.ProcessorCount > 1 ? "server" : "workstation";
            lines.ShouldContain(line => line.Contains($"Processors: {processors}. Garbage collector: {expected}.", StringComparison.Ordinal));
            if (!OperatingSystem.IsLinux()) return;
            using var diagnostics = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
            await diagnostics.ConnectAsync(new UnixDomainSocketEndPoint(Directory.GetFiles(folder, $"dotnet-diagnostic-{node.Id}-*").ShouldHaveSingleItem()));
        }
        finally
        {
            node.Kill(entireProcessTree: true);
            await node.WaitForExitAsync();
            Directory.Delete(folder, recursive: true);
        }
    }
}
