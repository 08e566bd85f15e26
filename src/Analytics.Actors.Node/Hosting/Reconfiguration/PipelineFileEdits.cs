using System.Security.Cryptography;
using System.Text;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.LogEvents;
using Analytics.Actors.Storage;

namespace Analytics.Actors.Node.Hosting.Reconfiguration;

/// <summary>
/// Applies a node's pipeline file at a start, if the file matched the stored pipeline and has been edited since. Any other file may be older than the
/// stored pipeline, so the node only reports its difference. The store remembers which text the file of each node matched last.
/// </summary>
internal sealed class PipelineFileEdits(NodeContext context, RunningNode node)
{
    private readonly CheckpointStore store = context.Dependencies.Store;
    private readonly string file = context.Options.Pipeline;
    private readonly string text = context.Dependencies.Pipeline.Text;

    private long notedVersion;

    // An upgrade replaces the pipelines of the program and of the container image, which is no edit by the operator. The image dates them to 1970.
    private bool IsShipped => File.GetLastWriteTimeUtc(file) == DateTime.UnixEpoch
        || Path.GetDirectoryName(Path.GetFullPath(file)) == Path.Combine(AppContext.BaseDirectory, "cluster-config");

    /// <summary>Call this before any shard starts.</summary>
    /// <exception cref="BadArgumentsException">The edit cannot be applied, or would lose data.</exception>
    public async Task ApplyAsync(CancellationToken cancellation)
    {
        var current = (await store.ReadConfigurationAsync(null, cancellation).ConfigureAwait(false))!;
        if (await NoteMatchAsync(current, text, cancellation).ConfigureAwait(false)) return;
        // Pinning a rule that is absent stores it, so an empty one comes first.
        await store.PinRulesAsync([MatchOf("")], cancellation).ConfigureAwait(false);
        var hasMatched = (await store.PinRulesAsync([MatchOf(current.Text)], cancellation).ConfigureAwait(false)).Count == 0;
        if (hasMatched && !IsShipped && !await IsRevertedAsync(current, cancellation).ConfigureAwait(false))
        {
            await ApplyEditAsync(cancellation).ConfigureAwait(false);
            await store.ReplaceRuleAsync(MatchOf(text), cancellation).ConfigureAwait(false);
        }
        else
        {
            context.Logger.ConfigurationDiffers(file, current.Number, current.By);
        }
    }

    /// <summary>Remembers if a version was applied from the node's own file while the node runs.</summary>
    public async Task NoteVersionAsync(long number, CancellationToken cancellation)
    {
        if (number == notedVersion) return;
        if (File.Exists(file) && ConfigurationFile.ReadPipeline(file).Configuration is { } present
            && await store.ReadConfigurationAsync(number, cancellation).ConfigureAwait(false) is { } version)
            await NoteMatchAsync(version, present.Text, cancellation).ConfigureAwait(false);
        notedVersion = number;
    }

    // True if the file has the text of an earlier version, and has not changed since that version was replaced.
    private async Task<bool> IsRevertedAsync(ConfigurationVersion current, CancellationToken cancellation)
    {
        if (new DateTimeOffset(File.GetLastWriteTimeUtc(file)).ToUnixTimeMilliseconds() > current.AppliedMs) return false;
        for (var number = current.Number - 1; number > 0; number--)
            if ((await store.ReadConfigurationAsync(number, cancellation).ConfigureAwait(false))?.Text == text) return true;
        return false;
    }

    private RoutingRule MatchOf(string stored) =>
        new($"pipeline file of {context.Options.NodeId}", Convert.ToHexString(SHA256.HashData(Encoding.UTF8.GetBytes(stored))));

    private async Task<bool> NoteMatchAsync(ConfigurationVersion version, string fileText, CancellationToken cancellation)
    {
        if (version.Text != fileText && version.Text != StoredPipelines.StateFormerDefaults(fileText)) return false;
        var match = MatchOf(version.Text);
        var isChanged = (await store.PinRulesAsync([match], cancellation).ConfigureAwait(false)).Count > 0;
        if (isChanged) await store.ReplaceRuleAsync(match, cancellation).ConfigureAwait(false);
        return true;
    }

    private async Task ApplyEditAsync(CancellationToken cancellation)
    {
        var configurations = node.Admin.Configurations;
        var planned = await configurations.PlanAsync(text, cancellation).ConfigureAwait(false);
        Require(planned.Plan?.Changes.Where(change => change.IsDestructive) ?? []);
        var applied = await configurations.ApplyAsync(text, null, context.Options.NodeId, $"edited in {file}", cancellation).ConfigureAwait(false);
        Require(applied.Planned.Plan?.Refused ?? []);
        await node.ConfigurationWatcher.CatchUpAsync().ConfigureAwait(false);
    }

    private void Require(IEnumerable<Engine.Routing.PlannedChange> obstacles)
    {
        var reasons = obstacles.Select(change => $"{change.What}, {change.Change}: {change.Effect}").ToList();
        if (reasons.Count == 0) return;
        throw new BadArgumentsException(
            $"{file} was edited, but a start applies no change that loses data or is not allowed: {string.Join("; ", reasons)}. "
            + "Restore the file and start the node. Then install the edited copy with \"analytics config apply\".");
    }
}
