using Analytics.Actors.Tests.Storage;

namespace Analytics.Actors.Integration.Support;

/// <summary>One PostgreSQL server for all tests that never stop it. It starts at its first use.</summary>
internal static class SharedPostgreSql
{
    private static readonly Lazy<Task<PostgreSqlServer>> Server = new(() =>
    {
        // Without the context of the first test, the server's log is in the folder of this class.
        using (ExecutionContext.SuppressFlow()) return Task.Run(Start);
    });

    /// <inheritdoc cref="PostgreSqlServer.CreateDatabase"/>
    public static async Task<string> CreateDatabaseAsync() => $"{(await Server.Value).CreateDatabase()};{PostgreSqlServer.ConnectTimeout}";

    private static PostgreSqlServer Start()
    {
        var server = new PostgreSqlServer();

        // The test runner kills this process before the server has stopped.
        Janitor.WatchFolder(server.Folder);
        return server;
    }
}
