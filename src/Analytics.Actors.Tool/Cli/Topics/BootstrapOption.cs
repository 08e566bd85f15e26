using System.CommandLine;
using Analytics.Actors.Kafka;

namespace Analytics.Actors.Tool.Cli.Topics;

/// <summary>Creates the optional <c>--bootstrap</c> option for commands that connect to the user's Kafka brokers.</summary>
internal static class BootstrapOption
{
    private const string Name = "--bootstrap";

    /// <param name="variable">The environment variable that names the brokers if the option is absent.</param>
    /// <param name="otherwise">The help text for the default that applies if both are absent.</param>
    public static Option<string?> Create(string variable, string otherwise)
    {
        var option = new Option<string?>(Name)
        {
            Description = $"Kafka bootstrap servers, separated by commas. [default: {variable}, else {otherwise}]",
            HelpName = "HOST:PORT",
            DefaultValueFactory = _ => Environment.GetEnvironmentVariable(variable) is { Length: > 0 } named ? named : null,
        };
        option.Validators.Add(given =>
        {
            if (given.GetValueOrDefault<string?>() is { } servers && BrokerCheck.Addresses(servers) is null)
                given.AddError($"{(given.Implicit ? variable : Name)} {servers}: The value must be one or more HOST:PORT addresses, separated by commas.");
        });
        return option;
    }
}
