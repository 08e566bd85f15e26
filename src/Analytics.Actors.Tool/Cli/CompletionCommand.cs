using System.CommandLine;
using Analytics.Actors.Tool.Templates;

namespace Analytics.Actors.Tool.Cli;

/// <summary>
/// The <c>completion bash, zsh, fish</c> commands. They print shell scripts that call this executable to get completion candidates.
/// </summary>
internal static class CompletionCommand
{
    public static Command Command() => new("completion", "Print a script that lets the shell complete commands, options and ids.")
    {
        Of("bash", """
            Examples:
              source <(analytics completion bash)
              analytics completion bash > /etc/bash_completion.d/analytics
            """),
        Of("zsh", """
            Examples (put the first one in .zshrc, after compinit):
              source <(analytics completion zsh)
              analytics completion zsh > /usr/local/share/zsh/site-functions/_analytics
            """),
        Of("fish", """
            Examples:
              analytics completion fish | source
              analytics completion fish > ~/.config/fish/completions/analytics.fish
            """),
    };

    // The scripts use System.CommandLine's directive [suggest:POSITION], which prints one candidate per line. The position counts from
    // after the program name.
    private static Command Of(string shell, string examples)
    {
        var command = new Command(shell, $"Print the completion script for {shell}.");
        command.SetAction(parse =>
        {
            parse.InvocationConfiguration.Output.Write(Template.Read($"completion.{shell}"));
            return CommandRoot.Done;
        });
        HelpWithExamples.AddTo(command, examples);
        return command;
    }
}
