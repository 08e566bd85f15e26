using System.ComponentModel;
using Analytics.Actors.Core.Configuration;
using Analytics.Actors.Node.Configuration.Declarations;
using Analytics.Actors.Storage;
using Analytics.Actors.Storage.PostgreSql;
using Analytics.Actors.Storage.Sqlite;

namespace Analytics.Actors.Node.Configuration;

/// <summary>Selects the database for durable state: SQLite on a single machine, or PostgreSQL for a cluster. Exactly one of the two is set.</summary>
internal sealed record StoreOptions
{
    [Description("The SQLite database file, relative to the current directory. All nodes must run on the same machine.")]
    public string? Path { get; init; }

    [Description("A PostgreSQL database as `postgres://USER:PASSWORD@HOST:PORT/DATABASE` or as an Npgsql connection string, or `sqlite:FILE`.")]
    public string? Url { get; init; }

    /// <summary>The database hosts. Empty for SQLite.</summary>
    public IReadOnlyList<string> Hosts => Url is null ? [] : PostgreSqlAddress.Parse(Url).Hosts;

    /// <summary>Creates the configured store without opening it.</summary>
    public CheckpointStore Connect() => Path is not null ? new SqliteCheckpointStore(Path) : new PostgreSqlCheckpointStore(PostgreSqlAddress.Parse(Url!));

    private const string UrlForm =
        "sqlite:FILE, postgres://USER:PASSWORD@HOST:PORT/DATABASE (special characters percent-encoded), or a connection string with Host=...";
    private static readonly string[] SqlitePrefixes = ["sqlite:///", "sqlite://", "sqlite:"];

    internal static StoreOptions Read(ConfigurationObject section)
    {
        if (ReadOptional(section, "store") is { } options) return options;
        section.ReportMissing("path",
            $"must be the path of a SQLite file (or set \"store.url\"{(section.UsesEnvironment ? " or DATABASE_URL" : "")} for PostgreSQL)");
        return new StoreOptions();
    }

    /// <summary>Reads the database of the result history. Returns null if the section names none.</summary>
    internal static StoreOptions? ReadHistory(ConfigurationObject section, StoreOptions store)
    {
        var history = ReadOptional(section, "history");
        if (history?.Path is not { } file) return history;
        var given = new[] { section.ValueOf(nameof(Path)), section.ValueOf(nameof(Url)) }.OfType<ConfigurationValue>().MaxBy(Rank)!;
        if (store.Url is not null)
            given.Reject("cannot be a SQLite file while the store is PostgreSQL, because all nodes must share the history. Name a PostgreSQL database");
        else if (store.Path is { } storeFile && IsSameFile(file, storeFile))
            given.Reject("must differ from the store's file, because writes to the history would block checkpoints");
        return history;
    }

    /// <summary>Returns the options with a URL that can be printed.</summary>
    internal StoreOptions Masked() => Url is null ? this : this with { Url = DescribeUrl(Url) };

    private static bool IsSameFile(string first, string second) =>
        !first.Contains('\0') && !second.Contains('\0') && System.IO.Path.GetFullPath(first) == System.IO.Path.GetFullPath(second);

    private static StoreOptions? ReadOptional(ConfigurationObject section, string name)
    {
        var path = section.ValueOf(nameof(Path));
        var url = section.ValueOf(nameof(Url));
        section.Close();
        if (path is not null && url is not null)
        {
            // An override replaces the database of the configuration file, even if one is SQLite and the other PostgreSQL.
            if (Rank(path) == Rank(url)) url.Reject($"cannot be combined with \"{name}.path\". Remove one of them");
            else if (Rank(path) > Rank(url)) url = null;
            else path = null;
        }

        if (path?.Text("the path of a SQLite file", lengthMax: 4096) is { } file) return new StoreOptions { Path = file };
        if (url?.Text(UrlForm, lengthMax: 4096) is { } text) return ReadUrl(url, text);
        return path is null && url is null ? null : new StoreOptions();
    }

    private static StoreOptions ReadUrl(ConfigurationValue value, string text)
    {
        foreach (var prefix in SqlitePrefixes)
        {
            if (text.StartsWith(prefix, StringComparison.OrdinalIgnoreCase) && text.Length > prefix.Length)
            {
                // This follows SQLAlchemy: three slashes precede a relative path, and four slashes an absolute path.
                return new StoreOptions { Path = text[prefix.Length..] };
            }
        }

        try
        {
            _ = PostgreSqlAddress.Parse(text);
            return new StoreOptions { Url = text };
        }
        catch (FormatException wrong)
        {
            value.Reject($"{wrong.Message}. Use {UrlForm}");
            return new StoreOptions();
        }
    }

    private static bool IsPostgresUrl(string text) =>
        Uri.TryCreate(text, UriKind.Absolute, out var uri) && uri.Scheme is "postgres" or "postgresql";

    private static bool IsConnectionString(string text)
    {
        try
        {
            var parts = new System.Data.Common.DbConnectionStringBuilder { ConnectionString = text };
            return parts.ContainsKey("host") || parts.ContainsKey("server");
        }
        catch (ArgumentException)
        {
            return false;
        }
    }

    // Show only the keys that are known to be harmless, because any other key may hold a secret.
    private static string DescribeUrl(string text)
    {
        if (IsPostgresUrl(text))
        {
            var uri = new Uri(text);
            var user = uri.UserInfo.Split(':')[0];
            var credentials = uri.UserInfo.Length == 0 ? "" : uri.UserInfo.Contains(':') ? $"{user}:{Secrets.Masked}@" : $"{user}@";
            var port = uri.Port > 0 ? $":{uri.Port}" : "";
            return $"{uri.Scheme}://{credentials}{uri.Host}{port}{uri.AbsolutePath}{(uri.Query.Length > 0 ? $"?{Secrets.Masked}" : "")}";
        }

        if (!IsConnectionString(text)) return text.Length == 0 ? "" : Secrets.Masked;
        string[] harmless = ["host", "server", "port", "database", "username", "user id", "user name", "ssl mode", "sslmode", "search path"];
        var parts = new System.Data.Common.DbConnectionStringBuilder { ConnectionString = text };
        return string.Join(';', parts.Keys.Cast<string>().Select(key => $"{key}={(harmless.Contains(key) ? parts[key] : Secrets.Masked)}"));
    }

    private static int Rank(ConfigurationValue value) => value.Override?.Rank ?? 0;
}
