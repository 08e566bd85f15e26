using System.Diagnostics;
using System.Globalization;
using Analytics.Actors.Storage.PostgreSql;
using Npgsql;

namespace Analytics.Actors.Tests.Storage;

/// <summary>
/// A PostgreSQL server for tests, created with the installed binaries in a temporary folder, on a free loopback port. Each test uses its own schema
/// or database. The server stops when this object is disposed or the process exits.
/// </summary>
public sealed class PostgreSqlServer : IDisposable
{
    /// <summary>Long timeouts for tests that do not test timeouts. On a busy machine, a transaction may stall for longer than a cluster would allow.</summary>
    internal static readonly PostgreSqlStoreOptions Patient = new() { CommandTimeout = TimeSpan.FromMinutes(3), LockTimeout = TimeSpan.FromMinutes(2) };

    /// <summary>The connection string setting that replaces the store's connect timeout of five seconds.</summary>
    internal const string ConnectTimeout = "Timeout=180";

    private const string User = "postgres";
    private readonly DirectoryInfo folder = Directory.CreateTempSubdirectory("analytics-pg-");
    private readonly ReservedPort reserved = new();
    private readonly string binaries;
    private readonly string? networkNamespace;
    private readonly string host;
    private readonly string log;
    private bool isDisposed;

    public PostgreSqlServer() : this("127.0.0.1", null)
    {
    }

    private PostgreSqlServer(string host, string? networkNamespace, Action<PostgreSqlServer>? create = null, string? binaries = null)
    {
        this.binaries = binaries ?? Binaries;
        (this.host, this.networkNamespace) = (host, networkNamespace);
        log = new TestLog("postgresql").PreparePath() ?? Path.Combine(folder.FullName, "log");
        AppDomain.CurrentDomain.ProcessExit += (_, _) => Dispose();
        if (Environment.UserName == "root") Run("chown", User, folder.FullName);
        if (create is not null) create(this);
        else RunServerTool("initdb", "-D", Data, "-U", User, "--auth=trust", "--encoding=UTF8", "--locale=C", "--no-sync");
        if (networkNamespace is not null) File.AppendAllText(Path.Combine(Data, "pg_hba.conf"), "host all all 198.18.0.0/15 trust\n");
        Start();
    }

    /// <summary>Starts a server in a network namespace. This process reaches the server through its Unix socket.</summary>
    /// <param name="host">The address to listen on. Any host in 198.18.0.0/15 may connect.</param>
    public static PostgreSqlServer StartIn(string networkNamespace, string host) => new(host, networkNamespace);

    /// <summary>Starts a server with the programs in a folder.</summary>
    public static PostgreSqlServer StartFrom(string binaries) => new("127.0.0.1", null, binaries: binaries);

    /// <summary>The folder with the programs of the version under test.</summary>
    public static string Binaries => Environment.GetEnvironmentVariable("ANALYTICS_TEST_POSTGRESQL") is { Length: > 0 } folder ? folder : FindBinaries();

    /// <summary>Reserved until disposal, so a restarted server gets the same port. A network namespace has its own ports and uses the default.</summary>
    public int Port => networkNamespace is null ? reserved.Number : NpgsqlConnection.DefaultPort;

    /// <summary>The temporary folder, which the command line of the server names.</summary>
    public string Folder => folder.FullName;

    private string Data => Path.Combine(folder.FullName, "data");

    /// <summary>Returns a connection string for the named schema, and creates the schema if it is missing.</summary>
    /// <param name="port">The port of a proxy in front of the server, or null for the server's port.</param>
    public string Schema(string name, int? port = null)
    {
        Execute($"CREATE SCHEMA IF NOT EXISTS \"{name}\"");
        return $"{Address(host, port ?? Port)};Search Path={name}";
    }

    public string NewSchema() => Schema($"test_{Guid.NewGuid():n}");

    /// <summary>Returns the connection string of a new database. Unlike a schema, it hides the test's sessions from the stores of other tests.</summary>
    public string CreateDatabase()
    {
        var name = $"test_{Guid.NewGuid():n}";
        Execute($"CREATE DATABASE {name} TEMPLATE template0");
        return Address(host, Port, name);
    }

    /// <summary>Creates a schema and returns a factory of stores for it. All stores share one application name, by which a store detects other nodes.</summary>
    internal Func<PostgreSqlCheckpointStore> NewDatabase()
    {
        var name = $"test_{Guid.NewGuid():n}";
        var address = PostgreSqlAddress.Parse($"{Schema(name)};Application Name={name};{ConnectTimeout}");
        return () => new PostgreSqlCheckpointStore(address, Patient);
    }

    /// <summary>Runs a statement as an administrator, outside any test schema, and returns its first value.</summary>
    public object? Execute(string sql)
    {
        using var connection = new NpgsqlConnection(Administration + $";Pooling=false;{ConnectTimeout};Command Timeout=180");
        connection.Open();
        using var command = connection.CreateCommand();
        command.CommandText = sql;
        return command.ExecuteScalar();
    }

    public void Start() => RunServerTool("pg_ctl", "start", "-w", "-t", "180", "-s", "-D", Data, "-o",
        $"-p {Port} -c listen_addresses={host} -c unix_socket_directories={folder.FullName} -c max_connections=150 -c log_min_messages=warning");

    /// <param name="mode">"fast" for an administrative shutdown, or "immediate" to simulate a crash.</param>
    public void Stop(string mode) => RunServerTool("pg_ctl", "stop", "-w", "-t", "180", "-s", "-D", Data, "-m", mode);

    /// <summary>Restarts the server as a read-only standby.</summary>
    public void Follow()
    {
        File.WriteAllText(Path.Combine(Data, "standby.signal"), "");
        Stop("fast");
        Start();
    }

    /// <summary>Starts a standby that receives this server's WAL, but replays none of it before <see cref="PromoteAt"/>.</summary>
    public PostgreSqlServer StartStandby() => new(host, null, standby =>
    {
        // A standby streams only after it has replayed its local WAL, where any commit would wait for the delay. So the backup has no WAL.
        standby.RunServerTool(
            "pg_basebackup", "-h", host, "-p", $"{Port}", "-U", User, "-D", standby.Data, "-R", "-c", "fast", "--no-sync", "--wal-method=none");
        File.AppendAllText(Path.Combine(standby.Data, "postgresql.conf"), "recovery_min_apply_delay = '1d'\nfsync = off\n");
    });

    /// <summary>Promotes a standby with the WAL up to a position, as if the rest had not arrived before the primary failed.</summary>
    public void PromoteAt(long position)
    {
        Stop("fast");
        File.AppendAllText(
            Path.Combine(Data, "postgresql.conf"),
            $"recovery_min_apply_delay = 0\nrecovery_target_lsn = '{position >> 32:X}/{(uint)position:X}'\nrecovery_target_inclusive = off\n"
            + "recovery_target_action = promote\nhot_standby = off\n");
        Start();
        // Without hot_standby, the server accepts connections only after its promotion.
        SpinWait.SpinUntil(() => !File.Exists(Path.Combine(Data, "standby.signal")) && IsReady(), TimeSpan.FromMinutes(3)).ShouldBeTrue();

        bool IsReady() => File.ReadLines(Path.Combine(Data, "postmaster.pid")).Last().StartsWith("ready", StringComparison.Ordinal);
    }

    public void Dispose()
    {
        if (isDisposed) return;
        isDisposed = true;
        try
        {
            if (File.Exists(Path.Combine(Data, "postmaster.pid"))) Stop("immediate");
        }
        finally
        {
            reserved.Dispose();
            folder.Delete(recursive: true);
        }
    }

    /// <summary>The connection string by which this process reaches the server, even in a network namespace.</summary>
    public string Administration => Address(networkNamespace is null ? host : folder.FullName, Port);

    private static string Address(string host, int port, string database = "postgres") =>
        string.Create(CultureInfo.InvariantCulture, $"Host={host};Port={port};Username={User};Database={database};SSL Mode=Disable");

    // Debian installs the server's programs outside PATH, in one folder per version.
    private static string FindBinaries()
    {
        const string Versions = "/usr/lib/postgresql";
        var newest = Directory.Exists(Versions)
            ? Directory.EnumerateDirectories(Versions).OrderByDescending(name => int.TryParse(Path.GetFileName(name), out var version) ? version : 0)
            .FirstOrDefault()
            : null;
        var found = (Environment.GetEnvironmentVariable("PATH") ?? "").Split(':').Prepend(Path.Combine(newest ?? "", "bin"))
            .FirstOrDefault(path => File.Exists(Path.Combine(path, "pg_ctl")));
        return found ?? throw new MissingPackageException("postgresql");
    }

    // The server refuses to run as root.
    private void RunServerTool(string tool, params string[] arguments)
    {
        var path = Path.Combine(binaries, tool);
        if (networkNamespace is not null) Run("ip", ["netns", "exec", networkNamespace, "runuser", "-u", User, "--", path, .. arguments]);
        else if (Environment.UserName == "root") Run("runuser", ["-u", User, "--", path, .. arguments]);
        else Run(path, arguments);
    }

    private void Run(string program, params string[] arguments)
    {
        // The server inherits this output as its log, and would keep a pipe open.
        var start = new ProcessStartInfo("sh") { WorkingDirectory = folder.FullName };
        foreach (var argument in (string[])["-c", "log=$1; shift; exec \"$@\" < /dev/null >> \"$log\" 2>&1", "sh", log, program, .. arguments])
            start.ArgumentList.Add(argument);
        using var process = Process.Start(start)!;
        process.WaitForExit();
        if (process.ExitCode != 0)
            throw new InvalidOperationException(
                $"{program} {string.Join(' ', arguments)} ended with {process.ExitCode}: {string.Join('\n', File.ReadLines(log).TakeLast(20))}");
    }
}

/// <summary>Short test classes share one server. A class that is long or restarts the server uses a class fixture instead.</summary>
[Trait("Tier", "Component")]
[CollectionDefinition(Name)]
public sealed class PostgreSqlTests : ICollectionFixture<PostgreSqlServer>
{
    public const string Name = "PostgreSQL";
}
