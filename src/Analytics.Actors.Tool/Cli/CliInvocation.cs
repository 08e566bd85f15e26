using System.CommandLine;

namespace Analytics.Actors.Tool.Cli;

/// <summary>The settings of one run of a command, which every command can reach through its parse result.</summary>
internal sealed class CliInvocation : InvocationConfiguration
{
    /// <inheritdoc cref="CliContext.MinTimeout"/>
    public TimeSpan MinTimeout { get; init; }

    /// <summary>Returns how long this run waits for the response of a node or a broker.</summary>
    public static TimeSpan Timeout(ParseResult parse, TimeSpan usual) =>
        parse.InvocationConfiguration is CliInvocation run && run.MinTimeout > usual ? run.MinTimeout : usual;
}
