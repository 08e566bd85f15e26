using System.Diagnostics;
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using Analytics.Actors.Tests;

namespace Analytics.Actors.Integration.Support;

/// <summary>A fact that needs network namespaces. It is skipped with a reason if they are unavailable.</summary>
[AttributeUsage(AttributeTargets.Method)]
internal sealed class HostsFactAttribute : FactAttribute
{
    /// <param name="needsKafka">True if the test also needs <see cref="RealKafka.Current"/>.</param>
    public HostsFactAttribute(bool needsKafka = false) => Skip = HostNetwork.Missing() ?? (needsKafka ? RealKafka.Current.SkipReason() : null);
}

/// <summary>
/// Simulates hosts as Linux network namespaces. Each host has its own address and a link to a router, which forwards all packets or drops the packets
/// from one host to another. The hosts share a hosts file in place of DNS. The machine's own network is not involved. The namespaces are named after
/// this process, and are removed however the process ends.
/// </summary>
internal sealed partial class HostNetwork : IDisposable
{
    private const string NamePrefix = "analytics-test-";
    private const string Router = "router";
    private const int NewNetwork = 0x40000000;

    private static int networks;

    private readonly int number = Interlocked.Increment(ref networks);
    private readonly List<string> hosts;
    private readonly Janitor janitor = new();
    private readonly Dictionary<string, IPAddress> names = [];

    public HostNetwork(params IReadOnlyList<string> hosts)
    {
        RemoveLeftovers();
        this.hosts = [.. hosts];
        try
        {
            foreach (var host in this.hosts.Append(Router))
            {
                janitor.WatchNamespace(Namespace(host));
                Ip("netns", "add", Namespace(host));
                Ip("-n", Namespace(host), "link", "set", "lo", "up");
            }

            for (var index = 0; index < this.hosts.Count; index++)
            {
                var (at, link, subnet) = (Namespace(this.hosts[index]), Text($"host{index + 1}"), Text($"198.18.{index + 1}"));
                Ip("link", "add", "eth0", "netns", at, "type", "veth", "peer", "name", link, "netns", Namespace(Router));
                Ip("-n", at, "address", "add", $"{subnet}.2/24", "dev", "eth0");
                Ip("-n", at, "link", "set", "eth0", "up");
                Ip("-n", Namespace(Router), "address", "add", $"{subnet}.1/24", "dev", link);
                Ip("-n", Namespace(Router), "link", "set", link, "up");
                // The route covers only the other hosts, so a query to an external DNS server fails immediately instead of timing out.
                Ip("-n", at, "route", "add", "198.18.0.0/15", "via", $"{subnet}.1");
            }

            Run("ip", "netns", "exec", Namespace(Router), "sh", "-c", "echo 1 > /proc/sys/net/ipv4/ip_forward");
        }
        catch
        {
            Dispose();
            throw;
        }
    }

    /// <summary>Returns why network namespaces are unavailable on this machine, or null if they are available.</summary>
    public static string? Missing()
    {
        var name = Text($"{NamePrefix}{Environment.ProcessId}-trial");
        if (Environment.UserName != "root") return "network namespaces need root";
        try
        {
            Ip("netns", "add", name);
            Ip("netns", "delete", name);
            return null;
        }
        catch (Exception refused) when (refused is InvalidOperationException or System.ComponentModel.Win32Exception)
        {
            return $"no network namespaces here: {refused.Message}";
        }
    }

    /// <summary>Returns the name of the host's namespace, for <c>ip netns exec</c>.</summary>
    public string Namespace(string host) => Text($"{NamePrefix}{Environment.ProcessId}-{number}-{host}");

    public IPAddress Address(string host) => IPAddress.Parse(Text($"198.18.{Index(host) + 1}.2"));

    /// <summary>Gives each host an IPv6 address too.</summary>
    public void AddIPv6()
    {
        Run("ip", "netns", "exec", Namespace(Router), "sh", "-c", "echo 1 > /proc/sys/net/ipv6/conf/all/forwarding");
        foreach (var host in hosts)
        {
            var gateway = Text($"fd18:{Index(host) + 1}::1");
            Ip("-n", Namespace(Router), "address", "add", $"{gateway}/64", "dev", Text($"host{Index(host) + 1}"), "nodad");
            Ip("-n", Namespace(host), "address", "add", $"{IPv6Address(host)}/64", "dev", "eth0", "nodad");
            Ip("-n", Namespace(host), "route", "add", "fd18::/16", "via", gateway);
        }
    }

    public IPAddress IPv6Address(string host) => IPAddress.Parse(Text($"fd18:{Index(host) + 1}::2"));

    /// <summary>Lets a name resolve to an address on all hosts. A process sees changes only if it was started after the first call.</summary>
    public void SetName(string name, IPAddress address)
    {
        names[name] = address;
        foreach (var host in hosts)
        {
            // "ip netns exec" mounts this file over /etc/hosts. Its length stays the same, so that no reader finds it empty.
            var folder = Directory.CreateDirectory($"/etc/netns/{Namespace(host)}");
            using var file = new StreamWriter(File.OpenWrite(Path.Combine(folder.FullName, "hosts")));
            file.Write(string.Concat(names.Select(entry => $"{entry.Value,-40} {entry.Key}\n").Prepend("127.0.0.1 localhost\n")));
        }
    }

    /// <summary>Silently drops the packets of all present connections of a host, as a firewall does after a restart. New connections work.</summary>
    /// <remarks>The router tracks connections only from the first call on, so call this once, for all hosts.</remarks>
    public void ForgetConnections(params IReadOnlyList<string> of) => Drop(
        of.SelectMany(host => new[] { $"ip saddr {Address(host)}", $"ip daddr {Address(host)}" })
            .Select(packets => $"{packets} ct state new tcp flags & (syn | ack) != syn"));

    /// <summary>Silently drops the packets from one host to the other that a tunnel with this MTU would drop.</summary>
    public void DropLargePackets(string from, string to, int bytesMax) => Drop([Text($"ip saddr {Address(from)} ip daddr {Address(to)} meta length > {bytesMax}")]);

    public void DropPort(string host, int port) => Drop([Text($"ip daddr {Address(host)} tcp dport {port}")]);

    /// <summary>Removes all faults except those of <see cref="DropPackets"/>.</summary>
    public void RemoveFilters() => Filter("flush ruleset");

    /// <summary>Silently drops all further packets from one host to the other. The opposite direction is not affected.</summary>
    public void DropPackets(string from, string to) =>
        Ip("-n", Namespace(Router), "rule", "add", "from", $"{Address(from)}", "to", $"{Address(to)}", "priority", Rule(from, to), "type", "blackhole");

    public void AllowPackets(string from, string to) => Ip("-n", Namespace(Router), "rule", "delete", "priority", Rule(from, to));

    /// <summary>Creates a TCP socket on the host. Null selects this process's own host.</summary>
    public Socket NewSocket(string? host, AddressFamily family = AddressFamily.InterNetwork)
    {
        if (host is null) return new Socket(family, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        Socket? made = null;
        Exception? failure = null;
        // A socket always belongs to the namespace of the thread that created it, so a separate thread enters the namespace to create it.
        var thread = new Thread(() =>
        {
            try
            {
                using var at = File.OpenHandle($"/run/netns/{Namespace(host)}", FileMode.Open, FileAccess.Read, FileShare.ReadWrite);
                if (SetNamespace(at.DangerousGetHandle().ToInt32(), NewNetwork) != 0)
                    throw new InvalidOperationException($"error {Marshal.GetLastPInvokeError()}");
                made = NewSocket(null, family);
            }
            catch (Exception refused)
            {
                failure = refused;
            }
        });
        thread.Start();
        thread.Join();
        return made ?? throw new InvalidOperationException($"no socket in {Namespace(host)}: {failure!.Message}", failure);
    }

    /// <summary>Creates an HTTP client whose connections originate from the host.</summary>
    public HttpClient NewHttpClient(string host, TimeSpan timeout) => new(new SocketsHttpHandler
    {
        ConnectCallback = async (context, cancellation) =>
        {
            var socket = NewSocket(host);
            try
            {
                await socket.ConnectAsync(IPAddress.Parse(context.DnsEndPoint.Host), context.DnsEndPoint.Port, cancellation);
                return new NetworkStream(socket, ownsSocket: true);
            }
            catch
            {
                socket.Dispose();
                throw;
            }
        },
    })
    {
        Timeout = timeout,
    };

    /// <summary>Kills all processes on the hosts and removes the hosts.</summary>
    public void Dispose() => janitor.Dispose();

    private void Drop(IEnumerable<string> packets) => Filter(
        "add table inet faults; add chain inet faults forward { type filter hook forward priority 0; }; "
        + string.Join("; ", packets.Select(match => $"add rule inet faults forward {match} drop")));

    private void Filter(string commands)
    {
        if (!File.Exists("/usr/sbin/nft")) throw new MissingPackageException("nftables");
        Run("ip", "netns", "exec", Namespace(Router), "/usr/sbin/nft", commands);
    }

    private int Index(string host) => hosts.IndexOf(host) is var index and >= 0 ? index : throw new ArgumentException($"there is no host {host}");

    private string Rule(string from, string to) => Text($"{100 + Index(from) * 100 + Index(to)}");

    // Removes the namespaces of earlier runs whose janitor was killed too.
    private static void RemoveLeftovers()
    {
        if (!Directory.Exists("/run/netns")) return;
        using var janitor = new Janitor();
        foreach (var name in Directory.EnumerateFiles("/run/netns", NamePrefix + "*").Select(file => Path.GetFileName(file)))
        {
            if (int.TryParse(name[NamePrefix.Length..].Split('-')[0], CultureInfo.InvariantCulture, out var process)
                && !Directory.Exists(Text($"/proc/{process}")))
                janitor.WatchNamespace(name);
        }
    }

    private static void Ip(params IReadOnlyList<string> arguments) => Run("ip", arguments);

    private static void Run(string program, params IReadOnlyList<string> arguments)
    {
        var start = new ProcessStartInfo(program) { RedirectStandardError = true, UseShellExecute = false };
        foreach (var argument in arguments) start.ArgumentList.Add(argument);
        using var process = Process.Start(start)!;
        var errors = process.StandardError.ReadToEnd();
        process.WaitForExit();
        if (process.ExitCode != 0) throw new InvalidOperationException($"{program} {string.Join(' ', arguments)}: {errors.Trim()}");
    }

    private static string Text(FormattableString text) => text.ToString(CultureInfo.InvariantCulture);

    [LibraryImport("libc", EntryPoint = "setns", SetLastError = true)]
    private static partial int SetNamespace(int descriptor, int kind);
}
