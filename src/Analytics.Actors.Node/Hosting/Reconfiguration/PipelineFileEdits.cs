using System.Security.Cryptography;
using System.Text;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.LogEvents;
using Analytics.Actors.Storage;

namespace Analytics.Actors.Node.Hosting.Reconfiguration;

/// <summary>
/// Applies a node's pipeline file if it was edited since that node last started. A file that has not changed may be older than the stored pipeline,
/// so the node only reports its difference.
/// </summary>
internal sealed class PipelineFileEdits(NodeContext context, RunningNode node)
{
    private readonly CheckpointStore store = context.Dependencies.Store;
    private readonly string file = context.Options.Pipeline;
    private readonly string text = context.Dependencies.Pipeline.Text;

    private long ModifiedMs => new DateTimeOffset(File.GetLastWriteTimeUtc(file)).ToUnixTimeMilliseconds();

    // An upgrade replaces the pipelines of the program and of the container image, which is no edit by the operator. The image dates them to 1970.
    private bool IsShipped => ModifiedMs == 0 || Path.GetDirectoryName(Path.GetFullPath(file)) == Path.Combine(AppContext.BaseDirectory, "cluster-config");

    /// <summary>Call this before any shard starts.</summary>
    /// <exception cref="BadArgumentsException">The edit cannot be applied, or would lose data.</exception>
    public async Task ApplyAsync(CancellationToken cancellation)
    {
        var digest = new RoutingRule($"pipeline file of {context.Options.NodeId}", Convert.ToHexString(SHA256.HashData(Encoding.UTF8.GetBytes(text))));
        var isEdited = (await store.PinRulesAsync([digest], cancellation).ConfigureAwait(false)).Count > 0;
        var current = (await store.ReadConfigurationAsync(null, cancellation).ConfigureAwait(false))!;
        var differs = current.Text != text && current.Text != StoredPipelines.StateFormerDefaults(text);
        var isPending = differs && isEdited && !IsShipped && !await IsSupersededAsync(current, cancellation).ConfigureAwait(false);
        if (isPending) await ApplyEditAsync(cancellation).ConfigureAwait(false);
        else if (differs) context.Logger.ConfigurationDiffers(file, current.Number, current.By);
        if (isEdited) await store.ReplaceRuleAsync(digest, cancellation).ConfigureAwait(false);
    }

    // True if the edit was applied while the node ran, and a later version or a rollback has replaced it.
    private async Task<bool> IsSupersededAsync(ConfigurationVersion current, CancellationToken cancellation)
    {
        if (ModifiedMs > current.AppliedMs) return false;
        for (var number = current.Number - 1; number > 0; number--)
            if ((await store.ReadConfigurationAsync(number, cancellation).ConfigureAwait(false))?.Text == text) return true;
        return false;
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
