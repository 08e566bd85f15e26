using System.Data.Common;
using Analytics.Actors.Storage.PostgreSql;
using Microsoft.Data.Sqlite;
using Npgsql;

namespace Analytics.Actors.Tests;

/// <summary>Opens a store with its database's client library. The connection has no pool, so the store is unused again after its disposal.</summary>
internal static class StoreConnection
{
    public static DbConnection ToSqlite(string path) => Open(new SqliteConnection($"Data Source={path};Pooling=false"));

    public static DbConnection ToPostgreSql(string address) =>
        Open(new NpgsqlConnection(PostgreSqlAddress.Parse(address).Settings.ConnectionString + ";Pooling=false"));

    private static DbConnection Open(DbConnection connection)
    {
        connection.Open();
        return connection;
    }
}
