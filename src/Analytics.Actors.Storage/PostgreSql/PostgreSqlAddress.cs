using System.Globalization;
using System.Net;
using System.Text.RegularExpressions;
using Npgsql;

namespace Analytics.Actors.Storage.PostgreSql;

/// <summary>
/// The location and credentials of a PostgreSQL database, parsed from <c>postgres://user:password@host:port/database?options</c> or from an Npgsql
/// connection string (<c>Host=...;Username=...</c>). Its string form omits the password.
/// </summary>
internal sealed partial class PostgreSqlAddress
{
    // The libpq option names that differ from Npgsql's. Any other option uses Npgsql's name, with or without underscores.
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

    // The environment variables of libpq that have an equivalent Npgsql option.
    private static readonly (string Option, string Variable)[] LibpqVariables =
    [
        ("Database", "PGDATABASE"), ("Username", "PGUSER"), ("Password", "PGPASSWORD"), ("Passfile", "PGPASSFILE"), ("Timeout", "PGCONNECT_TIMEOUT"),
        ("Options", "PGOPTIONS"),
        ("SSL Certificate", "PGSSLCERT"), ("SSL Key", "PGSSLKEY"), ("Root Certificate", "PGSSLROOTCERT"), ("Kerberos Service Name", "PGKRBSRVNAME"),
    ];

    private static readonly string[] SystemCertificates = ["/etc/ssl/certs/ca-certificates.crt", "/etc/pki/tls/certs/ca-bundle.crt", "/etc/ssl/ca-bundle.pem"];

    private PostgreSqlAddress(NpgsqlConnectionStringBuilder settings) => Settings = settings;

    internal NpgsqlConnectionStringBuilder Settings { get; }

    /// <summary>The host names or addresses, excluding Unix domain sockets.</summary>
    public IReadOnlyList<string> Hosts => [.. Servers.Select(server => server.Host).Where(host => !host.StartsWith('/'))];

    public DnsEndPoint FirstServer => Servers.Select(server => new DnsEndPoint(server.Host, int.Parse(server.Port, CultureInfo.InvariantCulture))).First();

    private IEnumerable<(string Host, string Port)> Servers => Settings.Host!.Split(',').Select(server => HostAndPort().Match(server) is { Success: true } both
        ? (both.Groups[1].Value, both.Groups[2].Value)
        : (server, Settings.Port.ToString(CultureInfo.InvariantCulture)));

    /// <summary>Parses an address.</summary>
    /// <exception cref="FormatException">The address is invalid. The message explains why and contains nothing that could be a secret.</exception>
    public static PostgreSqlAddress Parse(string text)
    {
        var settings = text.Contains("://", StringComparison.Ordinal) ? FromUrl(text) : FromConnectionString(text);
        if (string.IsNullOrEmpty(settings.Host)) throw new FormatException("the host is missing");
        return new PostgreSqlAddress(settings);
    }

    /// <summary>Describes the database and its hosts for messages. The database name defaults to the user name.</summary>
    public override string ToString() => string.Create(
        CultureInfo.InvariantCulture,
        $"the PostgreSQL database '{Settings.Database ?? Settings.Username}' "
            + $"on {Settings.Host}{(Settings.Host!.Contains(':') || Settings.Host.Contains(',') ? "" : $":{Settings.Port}")}");

    /// <summary>Returns the address as environment variables for PostgreSQL's own programs, so that no password appears in the process list.</summary>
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
        // Without a root certificate file, Npgsql uses the system's trust store, but libpq trusts no certificate.
        if (Settings.SslMode is SslMode.VerifyCA or SslMode.VerifyFull && !Settings.ShouldSerialize("Root Certificate") && !HasRootCertificate()
            && SystemCertificates.FirstOrDefault(File.Exists) is { } trusted)
            yield return new("PGSSLROOTCERT", trusted);
    }

    // Checks the default locations of both libraries.
    private static bool HasRootCertificate() => Environment.GetEnvironmentVariable("PGSSLROOTCERT") is { Length: > 0 }
        || File.Exists(Path.Combine(Environment.GetFolderPath(Environment.SpecialFolder.UserProfile), ".postgresql", "root.crt"));

    // An IPv6 address contains colons, and is in brackets if a port follows.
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
            // libpq writes verify-full and read-write. Npgsql's SSL modes have no hyphen, but its other values keep theirs.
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
            // The library's message may quote the text that it could not parse, which may contain a secret.
            throw new FormatException("the value is not a valid Npgsql connection string (Host=...;Port=...;Database=...;Username=...;Password=...)");
        }
    }
}
