using Analytics.Actors.Storage.PostgreSql;

namespace Analytics.Actors.Tests.Storage.PostgreSql;

/// <summary>Tests the database addresses that users write: libpq URLs and Npgsql connection strings.</summary>
public class PostgreSqlAddressTests
{
    [Theory]
    [InlineData("postgres://u:p@h:6000/d", "Host=h;Port=6000;Database=d;Username=u;Password=p")]
    [InlineData("postgresql://u@h/d", "Host=h;Database=d;Username=u")]
    [InlineData("postgres://u%40x:p%2F%3A%40@h/d%20e", "Host=h;Database=\"d e\";Username=u@x;Password=p/:@")]
    [InlineData("postgres://u@h/d?sslmode=verify-full&connect_timeout=3&application_name=me&sslrootcert=%2Fca.pem",
        "Host=h;Database=d;Username=u;SSL Mode=VerifyFull;Timeout=3;Application Name=me;Root Certificate=/ca.pem")]
    [InlineData("postgres:///d?host=%2Fvar%2Frun%2Fpostgresql&user=u", "Database=d;Host=/var/run/postgresql;Username=u")]
    [InlineData("postgres://u@[::1]:5433/d?search_path=a", "Host=::1;Port=5433;Database=d;Username=u;Search Path=a")]
    [InlineData("Host=h1:5432,h2:5433;Database=d;Username=u;Password='a;b'", "Host=h1:5432,h2:5433;Database=d;Username=u;Password=\"a;b\"")]
    [InlineData("Server=h;User Id=u", "Host=h;Username=u")]
    public void Every_supported_address_format_is_parsed(string text, string expected) =>
        PostgreSqlAddress.Parse(text).Settings.ConnectionString.ShouldBe(expected);

    [Theory]
    [InlineData("postgres:///d", "host")]
    [InlineData("Database=d", "host")]
    [InlineData("mysql://u:hunter2@h/d", "postgres://")]
    [InlineData("postgres://u:hunter2@h/d?hunter2", "NAME=VALUE")]
    [InlineData("postgres://u:hunter2@h/d?hunter2=hunter2", "an option that is unknown")]
    [InlineData("postgres://u:hunter2@h/d?sslmode=hunter2", "sslmode")]
    [InlineData("Host=h;hunter2=hunter2", "Npgsql")]
    [InlineData("Host=h;Port=hunter2", "Npgsql")]
    public void A_parse_error_names_the_problem_without_revealing_secrets(string text, string named)
    {
        var wrong = Should.Throw<FormatException>(() => PostgreSqlAddress.Parse(text));
        wrong.Message.ShouldContain(named);
        wrong.ToString().ShouldNotContain("hunter2");
    }

    [Fact]
    public void ToString_shows_the_database_location_without_the_password()
    {
        PostgreSqlAddress.Parse("postgres://u:hunter2@h:6000/d").ToString().ShouldBe("the PostgreSQL database 'd' on h:6000");
        PostgreSqlAddress.Parse("Host=h1:1,h2:2;Username=u;Password=hunter2").ToString().ShouldBe("the PostgreSQL database 'u' on h1:1,h2:2");
    }

    [Theory]
    [InlineData("postgres://u%40x:p%2F@h:6000/d?connect_timeout=3", "PGDATABASE=d PGUSER=u@x PGPASSWORD=p/ PGCONNECT_TIMEOUT=3 PGHOST=h PGPORT=6000")]
    [InlineData("Host=h1:5433,h2,[::1]:6;Username=u;SSL Mode=VerifyFull;Root Certificate=/ca.pem",
        "PGUSER=u PGSSLROOTCERT=/ca.pem PGHOST=h1,h2,::1 PGPORT=5433,5432,6 PGTARGETSESSIONATTRS=read-write PGSSLMODE=verify-full")]
    [InlineData("Host=::1;Port=7;SSL Mode=Disable;Search Path=a", "PGHOST=::1 PGPORT=7 PGSSLMODE=disable")]
    [InlineData("Host=/var/run/postgresql;Passfile=/secrets/pgpass", "PGPASSFILE=/secrets/pgpass PGHOST=/var/run/postgresql PGPORT=5432")]
    public void PostgreSQL_programs_receive_the_same_settings_as_environment_variables(string text, string expected) =>
        string.Join(' ', PostgreSqlAddress.Parse(text).Variables().Select(variable => $"{variable.Key}={variable.Value}")).ShouldBe(expected);

    /// <summary>libpq trusts only the certificates that it is given, whereas Npgsql uses the system's trust store.</summary>
    [Fact]
    public void PostgreSQL_programs_use_the_system_trust_store_if_no_root_certificate_is_set() =>
        PostgreSqlAddress.Parse("postgres://u@h/d?sslmode=verify-full").Variables()
        .ShouldContain(variable => variable.Key == "PGSSLROOTCERT" && File.Exists(variable.Value));
}
