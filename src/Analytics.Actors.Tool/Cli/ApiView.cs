using System.CommandLine;
using System.CommandLine.Parsing;
using System.Globalization;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Http.Contract;
using Analytics.Actors.Tool.Cli.Administration;
using Analytics.Actors.Tool.Terminal;

namespace Analytics.Actors.Tool.Cli;

/// <summary>The terminal properties and the clock that commands use. Tests supply their own.</summary>
/// <param name="IsRedrawn">True if the output is a terminal that can be redrawn in place.</param>
internal sealed record CliContext(TimeProvider Time, bool IsRedrawn)
{
    public static readonly CliContext Default = new(TimeProvider.System, Screen.IsLive)
    {
        Width = Screen.Width,
        Height = Screen.Height,
        IsInteractive = !Console.IsOutputRedirected && !Console.IsInputRedirected,
    };

    /// <summary>The terminal's width in columns, or null if it is unlimited. The height in lines works the same way.</summary>
    public int? Width { get; init; }

    public int? Height { get; init; }

    /// <summary>The program name as the user typed it.</summary>
    public string Program { get; init; } = ProgramName.Typed;

    /// <summary>True if a user at a terminal can answer a prompt.</summary>
    public bool IsInteractive { get; init; }

    public Func<string?> ReadLine { get; init; } = () => Console.In.ReadLine();

    /// <summary>
    /// Lengthens the timeouts of requests to nodes and brokers. Tests set it, so that a stalled machine does not change their result.
    /// </summary>
    public TimeSpan MinTimeout { get; init; }
}

/// <summary>
/// Adds the common options to a command that queries a running cluster, and prints the node's response as a table or as JSON. With
/// <c>--watch</c>, it repeats the query until Ctrl-C. It redraws a terminal in place and appends to a pipe.
/// </summary>
internal sealed class ApiView
{
    private const double WatchSecondsDefault = 2;

    // A cluster-wide query may have to wait for an unreachable node.
    private static readonly TimeSpan DefaultTimeout = TimeSpan.FromSeconds(30);

    /// <summary>The timeout for requests that make every node load module code.</summary>
    public static readonly TimeSpan LoadTimeout = TimeSpan.FromSeconds(190);

    private readonly CliContext context;
    private readonly Option<string> address = NodeClient.Address();
    private readonly Option<bool> json = NodeClient.Json();
    private readonly Option<double?>? watch;
    private readonly TimeSpan limit;

    /// <param name="limit">The request timeout. Null means 30 seconds.</param>
    public ApiView(CliContext context, Command command, bool isWatched = true, TimeSpan? limit = null)
    {
        this.context = context;
        this.limit = limit ?? DefaultTimeout;
        command.Add(address);
        command.Add(json);
        if (!isWatched) return;
        watch = new Option<double?>("--watch")
        {
            Description = $"Refresh at this interval until Ctrl-C. [default: {WatchSecondsDefault}]",
            Arity = ArgumentArity.ZeroOrOne,
            HelpName = "SECONDS",
            CustomParser = Seconds,
        };
        command.Add(watch);
    }

    public bool AsJson(ParseResult parse) => parse.GetValue(json);

    /// <summary>
    /// Prepares text from a node for display. Commands get the program name that the user typed, and long lines are wrapped at word
    /// boundaries.
    /// </summary>
    public string Fit(string text) => Screen.Fit(HelpText.AsTyped(text, context.Program), context.Width);

    public DateTimeOffset Now => context.Time.GetUtcNow();

    /// <summary>
    /// Queries a node and prints the response. Returns 1 if no node responded. With <c>--watch</c>, a failed query is retried.
    /// </summary>
    /// <param name="show">Formats the response as human-readable text.</param>
    /// <param name="exitCodeOf">Returns the exit code for a response. Null means success.</param>
    public Task<int> ShowAsync<T>(
        ParseResult parse, Func<NodeClient, CancellationToken, Task<T?>> query, Func<T, string> show, CancellationToken cancellation,
        Func<T, int>? exitCodeOf = null, bool isVerbatim = false)
        where T : class => WithNodeAsync(parse, async node =>
        {
            var output = parse.InvocationConfiguration.Output;
            if (watch is null || parse.GetResult(watch) is null)
            {
                if (await query(node, cancellation).ConfigureAwait(false) is not { } response) return CommandRoot.Failed;
                await output.WriteLineAsync(AsJson(parse) ? ReceivedJson.Write(response) : isVerbatim ? show(response) : Fit(show(response)))
                    .ConfigureAwait(false);
                return exitCodeOf?.Invoke(response) ?? CommandRoot.Done;
            }

            var interval = TimeSpan.FromSeconds(parse.GetValue(watch) ?? WatchSecondsDefault);
            return await UntilStoppedAsync(async () =>
            {
                while (true)
                {
                    if (await query(node, cancellation).ConfigureAwait(false) is { } response)
                        await DrawAsync(output, AsJson(parse) ? ReceivedJson.Write(response) : Fit(show(response)), AsJson(parse))
                            .ConfigureAwait(false);
                    await Task.Delay(interval, context.Time, cancellation).ConfigureAwait(false);
                }
            }, cancellation).ConfigureAwait(false);
        });

    /// <summary>Prints the response of one route.</summary>
    public Task<int> ShowAsync<T>(ParseResult parse, GetRoute<T> route, Func<T, string> show, CancellationToken cancellation, bool isVerbatim = false)
        where T : class => ShowAsync(parse, (node, stop) => node.GetAsync(route, stop), show, cancellation, isVerbatim: isVerbatim);

    /// <summary>Writes new items every second until Ctrl-C.</summary>
    public Task<int> FollowAsync(ParseResult parse, Func<NodeClient, Task<bool>> writeNew, bool isOnce, CancellationToken cancellation) =>
        WithNodeAsync(parse, async node =>
        {
            if (!await writeNew(node).ConfigureAwait(false)) return CommandRoot.Failed;
            if (isOnce) return CommandRoot.Done;
            return await UntilStoppedAsync(async () =>
            {
                while (true)
                {
                    await Task.Delay(TimeSpan.FromSeconds(1), context.Time, cancellation).ConfigureAwait(false);
                    await writeNew(node).ConfigureAwait(false);
                }
            }, cancellation).ConfigureAwait(false);
        });

    public async Task<int> WithNodeAsync(ParseResult parse, Func<NodeClient, Task<int>> run)
    {
        using var http = NodeClient.Connect(parse, limit);
        return await run(new NodeClient(http, parse.InvocationConfiguration.Error)).ConfigureAwait(false);
    }

    /// <summary>Requires confirmation of a destructive action, either with --yes or at an interactive prompt.</summary>
    public async Task ConfirmAsync(ParseResult parse, bool isConfirmed, string question, CancellationToken cancellation)
    {
        if (isConfirmed) return;
        if (!context.IsInteractive) throw new BadArgumentsException($"{question} Add --yes to confirm.");
        await parse.InvocationConfiguration.Output.WriteAsync($"{question} Continue? [y/N] ").ConfigureAwait(false);
        var reply = await Task.Run(context.ReadLine, cancellation).WaitAsync(cancellation).ConfigureAwait(false);
        if (reply?.Trim().ToLowerInvariant() is not ("y" or "yes")) throw new BadArgumentsException("Canceled. Nothing was changed.");
    }

    /// <summary>Asks in a terminal, and only warns elsewhere.</summary>
    public Task AskOrWarnAsync(ParseResult parse, bool isConfirmed, string text, CancellationToken cancellation) => context.IsInteractive && !isConfirmed
        ? ConfirmAsync(parse, false, text, cancellation) : parse.InvocationConfiguration.Error.WriteLineAsync(Fit($"Warning: {text}"));

    public static Option<bool> YesOption() => new("--yes") { Description = "Do not ask for confirmation." };

    /// <summary>Runs until Ctrl-C, which is the normal way to stop watching and counts as success.</summary>
    public static async Task<int> UntilStoppedAsync(Func<Task> watching, CancellationToken cancellation)
    {
        try
        {
            await watching().ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (cancellation.IsCancellationRequested)
        {
        }

        return CommandRoot.Done;
    }

    private async Task DrawAsync(TextWriter output, string text, bool isJson)
    {
        if (isJson) await output.WriteLineAsync(text).ConfigureAwait(false);
        // Move to the top left, and clear the remains of the previous frame: the rest of each line and everything below.
        else if (context.IsRedrawn)
            await output.WriteAsync($"\u001b[H{Cut(text).Replace("\n", "\u001b[K\n", StringComparison.Ordinal)}\u001b[K\n\u001b[J")
                .ConfigureAwait(false);
        else await output.WriteLineAsync($"{Now.UtcDateTime.ToString("yyyy-MM-dd HH:mm:ss'Z'", CultureInfo.InvariantCulture)}\n{text}\n")
            .ConfigureAwait(false);
        await output.FlushAsync().ConfigureAwait(false);
    }

    // A frame taller than the terminal would scroll its first lines away and leave fragments behind.
    private string Cut(string text)
    {
        var lines = text.Split('\n');
        return context.Height is not { } height || lines.Length < height ? text
            : string.Join('\n',
                lines.Take(Math.Max(1, height - 2))
                    .Append($"... {lines.Length - Math.Max(1, height - 2)} more lines (omit --watch or enlarge the terminal)"));
    }

    private static double? Seconds(ArgumentResult argument)
    {
        if (argument.Tokens.Count == 0) return null;
        var text = argument.Tokens[0].Value;
        if (double.TryParse(text, NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture, out var seconds)
            && seconds is >= 0.1 and <= 86_400)
            return seconds;
        argument.AddError($"--watch {text}: The value must be between 0.1 and 86400 seconds.");
        return null;
    }
}
