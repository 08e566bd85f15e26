using System.CommandLine;
using System.CommandLine.Completions;
using System.Text;
using System.Text.Json;
using Analytics.Actors.Charging;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Kafka;
using Analytics.Actors.Modules.Code;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Http.Contract;
using Analytics.Actors.Tool.Cli.Administration;
using Analytics.Actors.Tool.Topics;

namespace Analytics.Actors.Tool.Cli.Topics;

/// <summary>
/// The options of a command that connects to Kafka. Settings that the options omit come from a running node, or from the node configuration
/// file if no node responds.
/// </summary>
internal sealed class KafkaTargetOptions
{
    private const string Variable = "KAFKA_BOOTSTRAP_SERVERS";
    // The node timeout can be long: the connection fails immediately if no node runs, but a busy node responds slowly.
    private static readonly TimeSpan NodeLimit = TimeSpan.FromSeconds(10), CompletionLimit = TimeSpan.FromMilliseconds(300), BrokerLimit =
        TimeSpan.FromSeconds(5);

    private readonly Option<string?> bootstrap = BootstrapOption.Create(Variable, "the node's brokers");
    private readonly Option<string?> config = new("--config")
    {
        Description =
            "Node configuration file with the broker, TLS and SASL settings. [default: DATA_ANALYSIS_CONFIG, else cluster-config/development.json]",
        HelpName = "FILE",
    };
    private readonly Option<string?> pipeline = new("--pipeline")
    {
        Description = "Pipeline file. [default: the node's pipeline]",
        HelpName = "FILE",
    };
    private readonly Option<string> address = NodeClient.Address();

    /// <summary>Adds the options to the command. An option of the same name that the command already has is used instead.</summary>
    public KafkaTargetOptions(Command command)
    {
        bootstrap = Shared(bootstrap);
        config = Shared(config);
        pipeline = Shared(pipeline);
        address = Shared(address);

        Option<T> Shared<T>(Option<T> option)
        {
            if (command.Options.OfType<Option<T>>().FirstOrDefault(other => other.Name == option.Name) is { } existing) return existing;
            command.Add(option);
            return option;
        }
    }

    /// <summary>Returns the pipeline file and the code folders for a command that asks neither brokers nor nodes.</summary>
    public (PipelineConfiguration Pipeline, CodeOptions Code) LocalFiles(ParseResult parse)
    {
        var reading = NodeConfiguration.ReadWith(
            parse.GetValue(pipeline), parse.GetValue(config), NodeConfiguration.ProcessEnvironment(), []);
        if (reading.IsChosen)
        {
            var options = reading.Require();
            return (InputFiles.Pipeline(options.Pipeline), options.Code);
        }

        var path = parse.GetValue(pipeline) ?? InputFiles.DefaultPipeline;
        return (InputFiles.Pipeline(path), NodeConfiguration.CodeFor(path));
    }

    /// <summary>Returns the pipeline for a command that queries neither brokers nor nodes.</summary>
    public PipelineConfiguration PipelineFile(ParseResult parse) => InputFiles.Pipeline(parse.GetValue(pipeline));

    /// <exception cref="BadArgumentsException">A file cannot be used.</exception>
    /// <exception cref="BrokerUnavailableException">No usable broker responds within a few seconds.</exception>
    public async Task<KafkaTarget> FindAsync(
        ParseResult parse, string client, CancellationToken cancellation, IReadOnlyList<string>? settings = null)
    {
        var environment = NodeConfiguration.ProcessEnvironment();
        var named = parse.GetValue(bootstrap);
        settings ??= [];
        var reading = NodeConfiguration.ReadWith(
            parse.GetValue(pipeline), parse.GetValue(config), environment,
            named is null ? settings : [.. settings, $"kafka.bootstrapServers={named}"]);
        var options = reading.Require();
        // An explicitly chosen configuration takes precedence over a running node. The default configuration does not.
        var isChosen = named is not null || reading.IsChosen
            || settings.Any(setting => setting.StartsWith("kafka.bootstrapServers=", StringComparison.OrdinalIgnoreCase));
        var http = NodeClient.Connect(parse, NodeLimit);
        var cluster = await AskAsync(http, ApiRoutes.Cluster.Show.ForNode(), cancellation).ConfigureAwait(false);
        if (cluster is null && parse.GetResult(address) is { Implicit: false })
            throw new BadArgumentsException(
                $"No node responds at {parse.GetValue(address)}, or authentication failed. Check --address and --token.");
        var servers = isChosen ? options.Kafka.BootstrapServers : cluster?.Kafka ?? options.Kafka.BootstrapServers;
        // A local node that belongs to another cluster is ignored.
        var isOurs = cluster?.Kafka is { } its && its.Split(',').Intersect(servers.Split(',')).Any();
        var kafka = options.ToKafkaClientOptions() with { BootstrapServers = servers, ClientId = client };
        var from = cluster is not null && !isChosen ? $"the node at {http.BaseAddress}" : named is null ? reading.File : null;
        await RequireAsync(kafka, from, CliInvocation.Timeout(parse, BrokerLimit), cancellation).ConfigureAwait(false);
        var deployed = isOurs && parse.GetValue(pipeline) is null
            ? await RequirePipelineAsync(http, cancellation).ConfigureAwait(false) : null;
        var configured = deployed?.Pipeline ?? InputFiles.Pipeline(options.Pipeline);
        var group = isOurs ? cluster!.Group : options.Group;
        if (!isOurs) http.Dispose();
        return new KafkaTarget(kafka, configured, group, isOurs ? http : null)
        {
            Code = options.Code, PipelineVersion = deployed?.Version ?? 0, StoreId = isOurs ? cluster!.StoreId : null,
            LookupTimeout = CliInvocation.Timeout(parse, KafkaTarget.DefaultLookupTimeout),
        };
    }

    /// <summary>
    /// Returns names from the pipeline of a local node that responds immediately, or else from the default pipeline file.
    /// </summary>
    public static IEnumerable<CompletionItem> Names(Func<PipelineConfiguration, IEnumerable<string>> namesOf)
    {
        try
        {
            using var http = NodeClient.Connect(NodeClient.DefaultAddress, CompletionLimit);
            var deployed = PipelineOf(AskAsync(http, ApiRoutes.Configuration.Show, CancellationToken.None).GetAwaiter().GetResult());
            return [.. namesOf(deployed?.Pipeline ?? InputFiles.Pipeline(null)).Select(name => new CompletionItem(name))];
        }
        catch (BadArgumentsException)
        {
            return [];
        }
    }

    // The local file may differ from the cluster's pipeline, so the speed of the node must not decide which of them a command uses.
    private static async Task<(PipelineConfiguration Pipeline, long Version)?> RequirePipelineAsync(
        HttpClient http, CancellationToken cancellation)
    {
        try
        {
            return PipelineOf(await http.ReadAsync(ApiRoutes.Configuration.Show, cancellation).ConfigureAwait(false));
        }
        catch (Exception refused) when (refused is HttpRequestException { StatusCode: not null } or JsonException)
        {
            return null;
        }
        catch (Exception silent)
            when (silent is HttpRequestException || (silent is OperationCanceledException && !cancellation.IsCancellationRequested))
        {
            var what = silent is HttpRequestException ? "the connection failed" : $"no response within {http.Timeout.TotalSeconds:0} s";
            throw new IOException(
                $"Cannot get the pipeline from the node at {http.BaseAddress}: {what}. Retry, try another node with --address, or pass --pipeline FILE.",
                silent);
        }
    }

    private static (PipelineConfiguration Pipeline, long Version)? PipelineOf(ConfigurationView? shown) =>
        shown?.Text is { } text
        && ChargingPipeline.Read(Encoding.UTF8.GetBytes(text), "the node's pipeline").Configuration is { } deployed
        ? (deployed, shown.Version)
        : null;

    /// <summary>Returns the response of a node's API, or null if no node responds or the request fails.</summary>
    public static async Task<T?> AskAsync<T>(HttpClient http, GetRoute<T> route, CancellationToken cancellation)
        where T : class
    {
        try
        {
            return await http.ReadAsync(route, cancellation).ConfigureAwait(false);
        }
        catch (Exception away) when (away is HttpRequestException or JsonException
            || (away is OperationCanceledException && !cancellation.IsCancellationRequested))
        {
            return null;
        }
    }

    // Fails fast, because the client library would wait for brokers indefinitely.
    private static async Task RequireAsync(KafkaClientOptions kafka, string? from, TimeSpan probeLimit, CancellationToken cancellation)
    {
        var lastWarning = "";
        try
        {
            if (kafka.Common.GetValueOrDefault("security.protocol") is null or "plaintext" or "PLAINTEXT")
            {
                await BrokerCheck.RequireOpenAsync(kafka.BootstrapServers, cancellation,
                    "use --config FILE with a node configuration that sets security.protocol and related options in kafka.common.",
                    probeLimit)
                    .ConfigureAwait(false);
                return;
            }

            using var lookup = new PositionLookup(kafka, "none",
                entry => lastWarning = entry.Level >= ClientLogLevel.Warning ? $": {entry.Message}" : lastWarning, BrokerLimit);
            await lookup.PartitionCountsAsync().WaitAsync(cancellation).ConfigureAwait(false);
        }
        catch (BrokerUnavailableException away)
        {
            var what = lastWarning.Length > 0 ? $"No broker responds at {kafka.BootstrapServers}{lastWarning}" : away.Message;
            throw new BrokerUnavailableException(
                from is null ? what : $"{what}\nThe address comes from {from}. Use --bootstrap to override it.", away);
        }
    }
}
