using System.Diagnostics;

namespace Analytics.Actors.Tests.Tool.Cli;

/// <summary>Tests each script of the <c>completion</c> command in its real shell.</summary>
[Trait("Tier", "Component")]
public class CompletionTests
{
    [Theory]
    [InlineData("analytics clus", "cluster")]
    [InlineData("analytics bench mi", "mix")]
    [InlineData("analytics cluster ", "down leave show status tail")]
    [InlineData("analytics station S1 ", "forget pause resume why")]
    [InlineData("analytics stations --stal", "--stale")]
    [InlineData("analytics dead-letters list --state re", "replayed")]
    [InlineData("analytics send SCHEDULE-CAR-P", "SCHEDULE-CAR-PRICE")]
    [InlineData("analytics results load", "load_prediction")]
    [Trait("Tier", "Gate")]
    public async Task The_next_word_is_completed(string line, string words)
    {
        // The script sets the variables that bash sets before it calls a completion function.
        var script = $$"""
            analytics() { dotnet '{{Program}}' "$@"; }
            source <(analytics completion bash)
            COMP_LINE='{{line}}'
            COMP_POINT=${#COMP_LINE}
            COMP_WORDS=($COMP_LINE)
            [ "${COMP_LINE: -1}" = ' ' ] && COMP_WORDS+=('')
            COMP_CWORD=$((${#COMP_WORDS[@]} - 1))
            _analytics
            printf '%s\n' "${COMPREPLY[@]}"
            """;
        var offered = (await RunAsync("bash", "-c", script)).Distinct().Where(word => !line.EndsWith(' ') || !word.StartsWith('-'))
            .Order(StringComparer.Ordinal);
        string.Join(' ', offered).ShouldBe(words);
    }

    [ShellTheory("fish")]
    [InlineData("analytics clus", "cluster")]
    [InlineData("analytics cluster ", "down leave show status tail")]
    [InlineData("analytics stations --stal", "--stale")]
    [InlineData("analytics results load", "load_prediction")]
    [Trait("Tier", "Gate")]
    public async Task Fish_offers_the_next_word(string line, string words)
    {
        var offered = await RunAsync("fish", "--no-config", "-c",
            $"function analytics; dotnet '{Program}' $argv; end; analytics completion fish | source; complete -C '{line}'");
        string.Join(' ', offered.Where(word => !line.EndsWith(' ') || !word.StartsWith('-')).Order(StringComparer.Ordinal)).ShouldBe(words);
    }

    [ShellTheory("zsh")]
    [InlineData("analytics clus", "analytics cluster ")]
    [InlineData("analytics stations --stal", "analytics stations --stale ")]
    [InlineData("analytics dead-letters list --state re", "analytics dead-letters list --state replayed ")]
    [Trait("Tier", "Gate")]
    public async Task Zsh_completes_the_next_word(string line, string whole)
    {
        // Zsh completes only in a terminal, so the script opens a pseudo-terminal and prints the line after pressing Tab.
        var script = $$"""
            zmodload zsh/zpty
            zpty shell zsh -f -i
            zpty -w shell 'autoload -Uz compinit; compinit -u -D; analytics() { dotnet "{{Program}}" "$@" }; source <(analytics completion zsh)'
            zpty -w shell 'tell() { print -r -- "<$BUFFER>" }; zle -N tell; bindkey "^X" tell; print RE''ADY'
            zpty -r -m shell written '*READY*'
            zpty -n -w shell '{{line}}'$'\t\x18'
            zpty -r -m shell written '*<analytics*>*'
            print -r -- "${${written##*<}%%>*}"
            """;
        (await RunAsync("zsh", "-f", "-c", script)).ShouldBe([whole]);
    }

    private static string Program { get; } = Path.Combine(AppContext.BaseDirectory, "Analytics.Actors.Workshop.dll");

    private static async Task<string[]> RunAsync(string shell, params string[] arguments)
    {
        using var process = Process.Start(new ProcessStartInfo(shell, arguments) { RedirectStandardOutput = true, RedirectStandardError = true })!;
        var error = process.StandardError.ReadToEndAsync();
        var output = await process.StandardOutput.ReadToEndAsync();
        await process.WaitForExitAsync();
        (await error).ShouldBeEmpty();
        return output.Split('\n', StringSplitOptions.RemoveEmptyEntries);
    }

    /// <summary>A theory that is skipped with a reason if the shell is not installed.</summary>
    private sealed class ShellTheoryAttribute : TheoryAttribute
    {
        public ShellTheoryAttribute(string shell)
        {
            var folders = (Environment.GetEnvironmentVariable("PATH") ?? "").Split(Path.PathSeparator);
            if (!folders.Any(folder => File.Exists(Path.Combine(folder, shell)))) Skip = $"there is no {shell} here";
        }
    }
}
