using System.Globalization;
using System.Text.RegularExpressions;
using Npgsql;

namespace Analytics.Actors.Storage.PostgreSql;

/// <summary>
/// The location and credentials of a PostgreSQL database, parsed from <c>postgres://user:password@host:port/database?options</c> or from an Npgsql
/// connection string (<c>Host=...;Username=...</c>). Its string form omits the password.
/// </summary>
internal sealed partial class PostgreSqlAddress
{
    // libpq's names for what Npgsql calls otherwise. Any other option has Npgsql's name, with or without underscores.
    private static readonly Dictionary<string, string> LibpqNames = new(StringComparer.OrdinalIgnoreCase)
    {
        ["connect_timeout"] = "Timeout",
        ["sslcert"] = "SSL Certificate",
        ["sslkey"] = "SSL Key",
        ["sslrootcert"] = "Root Certificate",
        ["dbname"] = "Database",
        ["user"] = "Username",
        ["hostaddr"] = "Host",
    };

    // What libpq reads from its environment, where it is the same as Npgsql's option.
    private static readonly (string Option, string Variable)[] LibpqVariables =
    [
        ("Database", "PGDATABASE"), ("Username", "PGUSER"), ("Password", "PGPASSWORD"), ("Passfile", "PGPASSFILE"), ("Timeout", "PGCONNECT_TIMEOUT"),
        ("Options", "PGOPTIONS"),
        ("SSL Certificate", "PGSSLCERT"), ("SSL Key", "PGSSLKEY"), ("Root Certificate", "PGSSLROOTCERT"), ("Kerberos Service Name", "PGKRBSRVNAME"),
    ];

    private static readonly string[] SystemCertificates = ["/etc/ssl/certs/ca-certificates.crt", "/etc/pki/tls/certs/ca-bundle.crt", "/etc/ssl/ca-bundle.pem"];

    private PostgreSqlAddress(NpgsqlConnectionStringBuilder settings) => Settings = settings;

    internal NpgsqlConnectionStringBuilder Settings { get; }

    /// <summary>By name or number; none where it is reached through a socket of this machine.</summary>
    public IReadOnlyList<string> Hosts => [.. Servers.Select(server => server.Host).Where(host => !host.StartsWith('/'))];

    private IEnumerable<(string Host, string Port)> Servers => Settings.Host!.Split(',').Select(server => HostAndPort().Match(server) is { Success: true } both
        ? (both.Groups[1].Value, both.Groups[2].Value)
        : (server, Settings.Port.ToString(CultureInfo.InvariantCulture)));

    /// <summary>Reads an address.</summary>
    /// <exception cref="FormatException">It is wrong; the message says what, and shows nothing that could be a secret.</exception>
    public static PostgreSqlAddress Parse(string text)
    {
        var settings = text.Contains("://", StringComparison.Ordinal) ? FromUrl(text) : FromConnectionString(text);
        if (string.IsNullOrEmpty(settings.Host)) throw new FormatException("the host is missing");
        return new PostgreSqlAddress(settings);
    }

    /// <summary>Database and hosts, as messages name them. Without a name it is the one that is called like the user.</summary>
    public override string ToString() => string.Create(
        CultureInfo.InvariantCulture,
        $"the PostgreSQL database '{Settings.Database ?? Settings.Username}' "
            + $"on {Settings.Host}{(Settings.Host!.Contains(':') || Settings.Host.Contains(',') ? "" : $":{Settings.Port}")}");

    /// <summary>The same for PostgreSQL's own programs: what they read from their environment, where no list of processes shows a password.</summary>
    public IEnumerable<KeyValuePair<string, string>> Variables()
    {
        foreach (var (option, variable) in LibpqVariables)
        {
            if (Settings.ShouldSerialize(option)) yield return new(variable, Convert.ToString(Settings[option], CultureInfo.InvariantCulture)!);
        }

        yield return new("PGHOST", string.Join(',', Servers.Select(server => server.Host.Trim('[', ']'))));
        yield return new("PGPORT", string.Join(',', Servers.Select(server => server.Port)));
        if (Settings.Host!.Contains(',')) yield return new("PGTARGETSESSIONATTRS", "read-write");
        if (!Settings.ShouldSerialize("SSL Mode")) yield break;
        yield return new("PGSSLMODE",
            Settings.SslMode switch { SslMode.VerifyCA => "verify-ca", SslMode.VerifyFull => "verify-full", var mode => $"{mode}".ToLowerInvariant() });
        // Without a file of its own Npgsql trusts whom the system trusts, and libpq nobody.
        if (Settings.SslMode is SslMode.VerifyCA or SslMode.VerifyFull && !Settings.ShouldSerialize("Root Certificate") && !HasRootCertificate()
            && SystemCertificates.FirstOrDefault(File.Exists) is { } trusted)
            yield return new("PGSSLROOTCERT", trusted);
    }

    // Where both libraries look by themselves.
    private static bool HasRootCertificate() => Environment.GetEnvironmentVariable("PGSSLROOTCERT") is { Length: > 0 }
        || File.Exists(Path.Combine(Environment.GetFolderPath(Environment.SpecialFolder.UserProfile), ".postgresql", "root.crt"));

    // An IPv6 address has colons of its own, and brackets where a port follows.
    [GeneratedRegex(@"^([^:]+|\[.*\]):(\d+)$")]
    private static partial Regex HostAndPort();

    private static NpgsqlConnectionStringBuilder FromUrl(string text)
    {
        if (!Uri.TryCreate(text, UriKind.Absolute, out var url) || url.Scheme is not ("postgres" or "postgresql"))
            throw new FormatException("the value is not a valid postgres:// URL");
        var settings = new NpgsqlConnectionStringBuilder();
        if (url.Host.Length > 0) settings.Host = Uri.UnescapeDataString(url.IdnHost);
        if (url.Port > 0) settings.Port = url.Port;
        if (url.AbsolutePath.Length > 1) settings.Database = Uri.UnescapeDataString(url.AbsolutePath[1..]);
        if (url.UserInfo.Split(':', 2) is [{ Length: > 0 } user, .. var password])
        {
            settings.Username = Uri.UnescapeDataString(user);
            if (password.Length > 0) settings.Password = Uri.UnescapeDataString(password[0]);
        }

        foreach (var option in url.Query.TrimStart('?').Split('&', StringSplitOptions.RemoveEmptyEntries))
        {
            if (option.Split('=', 2) is not [var name, var value]) throw new FormatException("URL options must have the form NAME=VALUE, separated by &");
            Set(settings, Uri.UnescapeDataString(name), Uri.UnescapeDataString(value));
        }

        return settings;
    }

    private static void Set(NpgsqlConnectionStringBuilder settings, string name, string value)
    {
        var key = LibpqNames.GetValueOrDefault(name) ?? name.Replace("_", "", StringComparison.Ordinal);
        if (!settings.ContainsKey(key)) throw new FormatException("the URL has an option that is unknown to both libpq and Npgsql");
        try
        {
            // libpq writes verify-full and read-write where Npgsql's own values have no hyphen or have one.
            settings[key] = key.Equals("sslmode", StringComparison.OrdinalIgnoreCase) ? value.Replace("-", "", StringComparison.Ordinal) : value;
        }
        catch (Exception wrong) when (wrong is ArgumentException or FormatException or InvalidCastException or OverflowException)
        {
            throw new FormatException($"the option {key} has an invalid value");
        }
    }

    private static NpgsqlConnectionStringBuilder FromConnectionString(string text)
    {
        try
        {
            return new NpgsqlConnectionStringBuilder(text);
        }
        catch (Exception wrong) when (wrong is ArgumentException or FormatException or InvalidCastException or OverflowException or KeyNotFoundException)
        {
            // The library's message may repeat what it could not read.
            throw new FormatException("the value is not a valid Npgsql connection string (Host=...;Port=...;Database=...;Username=...;Password=...)");
        }
    }
}
