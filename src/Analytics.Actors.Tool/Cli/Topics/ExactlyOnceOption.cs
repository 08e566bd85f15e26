using System.CommandLine;
using Analytics.Actors.Node.Configuration;

namespace Analytics.Actors.Tool.Cli.Topics;

/// <summary>Creates and reads the <c>--exactly-once</c> option of commands that start nodes and default to an embedded broker.</summary>
internal static class ExactlyOnceOption
{
    public static Option<bool> Create(string description) => new("--exactly-once") { Description = $"{description} Requires --bootstrap." };

    /// <exception cref="BadArgumentsException">The option is set, and no brokers are named.</exception>
    public static bool Read(ParseResult parse, Option<bool> option, Option<string?> bootstrap) =>
        parse.GetValue(option) && parse.GetValue(bootstrap) is null
            ? throw new BadArgumentsException(
                $"{option.Name} needs a real Kafka, because the embedded broker does not enforce transactions. Add --bootstrap HOST:PORT.")
            : parse.GetValue(option);
}
