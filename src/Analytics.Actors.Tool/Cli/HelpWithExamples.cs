using System.CommandLine;
using System.CommandLine.Help;
using System.CommandLine.Invocation;
using Analytics.Actors.Tool.Terminal;

namespace Analytics.Actors.Tool.Cli;

/// <summary>A help action that appends examples to a command's help. Examples in the description would also appear in the parent's command list.</summary>
/// <param name="text">Indented examples and explanatory paragraphs.</param>
internal sealed class HelpWithExamples(string text) : SynchronousCommandLineAction
{
    public string Text => text;

    public static void AddTo(Command command, string text) => command.Add(new HelpOption { Recursive = false, Action = new HelpWithExamples(text) });

    /// <summary>Gives all commands without examples the same help format.</summary>
    public static void AddTo(RootCommand root) => root.Options.OfType<HelpOption>().Single().Action = new HelpWithExamples("");

    public override int Invoke(ParseResult parseResult)
    {
        var command = parseResult.CommandResult.Command;
        var width = Math.Min(Screen.Width ?? Screen.DefaultWidth, Screen.DefaultWidth);
        parseResult.InvocationConfiguration.Output.WriteLine(
            HelpText.AsTyped(command is CommandTree root ? HelpText.OfRoot(root, width) : HelpText.Of(command, text, width)));
        return CommandRoot.Done;
    }
}
