using System.CommandLine;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Modules.Code;
using Analytics.Actors.Modules.Code.Archives;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Http.Contract;
using Analytics.Actors.Tool.RecordFiles;
using Analytics.Actors.Tool.Topics;
using static System.FormattableString;

namespace Analytics.Actors.Tool.Cli.Administration.Deploying;

/// <summary>Fetches deployed code from the store, for <c>modules download</c> and <c>recompute --deployed</c>.</summary>
internal static class CodeDownload
{
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(1);

    public static Command Command(CliContext context)
    {
        var version =
            new Argument<long?>("VERSION") { Description = "The version to download. [default: the current version]", Arity = ArgumentArity.ZeroOrOne };
        var target = new Option<string?>("--out") { Description = "A new or empty folder. [default: version-VERSION]", HelpName = "FOLDER" };
        var command = new Command("download", "Write the pipeline and the deployed code of a version to a folder.") { version, target };
        var view = new ApiView(context, command, isWatched: false);
        command.SetAction(async (parse, cancellation) =>
        {
            using var http = NodeClient.Connect(parse, Timeout);
            var listing = await ListAsync(http, parse.GetValue(version), cancellation).ConfigureAwait(false);
            var folder = parse.GetValue(target) ?? Invariant($"version-{listing.Version}");
            var folders = await WriteProjectAsync(http, listing, folder, cancellation).ConfigureAwait(false);
            var places = listing.Modules.ToDictionary(code => code.Module, code => code.Archive is null ? null : folders[code.Archive]);
            await parse.InvocationConfiguration.Output.WriteLineAsync(view.AsJson(parse)
                ? ApiJson.Write(new Downloaded(listing.Version, folder, places))
                : view.Fit($"Wrote version {listing.Version} to {folder}.{DescribeParts(places)}")).ConfigureAwait(false);
            return CommandRoot.Done;
        });
        HelpWithExamples.AddTo(command, """
            Examples:
              analytics modules download
              analytics modules download 7 --out good

            The caller needs the right "deploy". The folder gets pipeline.json and the folder "modules". After an automatic rollback, modules
            that run the code of another deployment get the folder "modules-2".
            """);
        return command;
    }

    /// <summary>Downloads the cluster's code into a folder, and returns the target with a pipeline that loads its modules from there.</summary>
    public static async Task<KafkaTarget> UseDeployedAsync(KafkaTarget target, string folder, CancellationToken cancellation)
    {
        if (target is not { Node: { } http, PipelineVersion: > 0 })
            throw new BadArgumentsException("--deployed needs the pipeline of a running node. Check --address and --token, and omit --pipeline.");
        var listing = await ListAsync(http, target.PipelineVersion, cancellation).ConfigureAwait(false);
        var folders = await UnpackAsync(http, listing, folder, cancellation).ConfigureAwait(false);
        var modules = new OrderedDictionary<string, ModuleConfiguration>(target.Pipeline.Modules, StringComparer.Ordinal);
        foreach (var code in listing.Modules.Where(code => code.Archive is not null)) modules[code.Module] = From(folders[code.Archive!], modules[code.Module]);
        return target with { Pipeline = target.Pipeline with { Modules = modules } };

        static ModuleConfiguration From(string place, ModuleConfiguration module) => module with
        {
            Code = module.Code is { } code ? code with { DeployedFolder = place } : null, Handler = module.Handler is { } handler ? From(place, handler) : null,
        };
    }

    private static string DescribeParts(Dictionary<string, string?> places) => places.Values.Distinct().Count() == 1 ? ""
        : " A rollback has mixed several deployments. Use from each folder only the listed modules, because the rest may be withdrawn:"
        + string.Concat(places.GroupBy(place => place.Value, place => place.Key)
            .Select(modules => $"\n  {modules.Key ?? "the folders of the nodes"}: {string.Join(", ", modules)}"));

    private static async Task<Dictionary<string, string>> WriteProjectAsync(HttpClient http, CodeListing listing, string folder, CancellationToken cancellation)
    {
        if (listing.Modules.All(code => code.Archive is null))
            throw new BadArgumentsException($"Version {listing.Version} has no deployed code. Its modules run the files in the folders of the nodes.");
        if (folder.Length == 0 || File.Exists(folder) || (Directory.Exists(folder) && Directory.EnumerateFileSystemEntries(folder).Any()))
            throw new BadArgumentsException($"\"{folder}\" is neither a new nor an empty folder. Choose another one with --out.");
        var folders = await UnpackAsync(http, listing, folder, cancellation).ConfigureAwait(false);
        // An interrupted download has no pipeline, so it cannot be deployed.
        await File.WriteAllTextAsync(Path.Combine(folder, "pipeline.json"), listing.Text, cancellation).ConfigureAwait(false);
        return folders;
    }

    private static Task<CodeListing> ListAsync(HttpClient http, long? version, CancellationToken cancellation) =>
        RequireAsync(http, node => node.GetAsync(ApiRoutes.Modules.Code.With("version", version), cancellation));

    // Returns the folder of each archive. Restored code gets the usual name, because the other archive contains the withdrawn code.
    private static async Task<Dictionary<string, string>> UnpackAsync(HttpClient http, CodeListing listing, string root, CancellationToken cancellation)
    {
        Dictionary<string, string> folders = [];
        foreach (var (index, hash) in listing.Modules.OrderByDescending(code => code.Restored).Select(code => code.Archive).Distinct().Index())
        {
            if (hash is null) continue;
            await using var archive = TemporaryFile.Create();
            await RequireAsync(http, node => node.DownloadAsync(ApiRoutes.Modules.Download.For(hash), archive, cancellation)).ConfigureAwait(false);
            if (CodeArchive.HashOf(archive) != hash) throw new IOException($"The archive {hash} is damaged in the store. Deploy the code again.");
            folders[hash] = Path.Combine(root, index == 0 ? CodeOptions.DefaultFolder : Invariant($"{CodeOptions.DefaultFolder}-{index + 1}"));
            CodeArchive.Unpack(archive, Directory.CreateDirectory(folders[hash]).FullName, cancellation);
        }

        return folders;
    }

    private static async Task<T> RequireAsync<T>(HttpClient http, Func<NodeClient, Task<T?>> request)
    {
        await using var reason = new StringWriter();
        var node = new NodeClient(http, reason);
        if (await request(node).ConfigureAwait(false) is { } response) return response;
        var message = $"Cannot download the deployed code. {reason}".TrimEnd();
        throw node.WasRefused ? new BadArgumentsException(message) : new IOException(message);
    }

    private sealed record Downloaded(long Version, string Folder, Dictionary<string, string?> Modules);
}
