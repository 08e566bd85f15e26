using System.CommandLine;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Tool.Export;
using Analytics.Actors.Tool.Terminal;

namespace Analytics.Actors.Tool.Cli.Offline;

/// <summary>Opens the output file of a command that reads <c>--records</c>.</summary>
internal static class OutputFile
{
    /// <exception cref="BadArgumentsException">The path is standard output or an input, or the file cannot be created.</exception>
    public static PendingFile Create(ParseResult parse, string path, string option = "--out")
    {
        if (StandardOutput.IsNamedBy(path)) throw new BadArgumentsException($"{option} {path}: This option cannot write to standard output. Name a file.");
        // An entry of --records is FILE or TOPIC=FILE.
        var inputs = (parse.GetValue<string[]>("--records") ?? []).SelectMany(entry => entry.Split('=', 2).TakeLast(1).Append(entry));
        if (inputs.Any(input => input.Length > 0 && Path.GetFullPath(input) == Path.GetFullPath(path)))
            throw new BadArgumentsException(
                $"{option} {path}: This file is also the input. Choose another name, so that the records are not overwritten.");
        return new PendingFile(path, option);
    }
}
