using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Cluster;
using Analytics.Actors.Storage.Nodes;

namespace Analytics.Actors.Storage;

/// <summary>The period after a deployment in which new failures return a changed module to its previous code.</summary>
/// <param name="Version">The version of the deployment.</param>
/// <param name="PreviousVersion">The version with the code to return to, or 0 if there is none.</param>
/// <param name="HasWorked">True once the new code has succeeded on a node.</param>
internal sealed record CodeTrial(string Module, long Version, long PreviousVersion, string? PreviousArchive, bool HasWorked = false)
{
    /// <summary>A trial ends this long after the first batch in which the code has worked.</summary>
    public static readonly TimeSpan Duration = TimeSpan.FromMinutes(10);

    /// <summary>The ids of the errors that the operator has accepted. They contain no spaces.</summary>
    public IReadOnlyList<string> Accepted { get; init; } = [];
}

/// <summary>The deployed code of a new configuration version.</summary>
/// <param name="Event">The entry for the event log. Its detail also describes the change in the list of versions.</param>
internal sealed record DeploymentChange(Deployment Code, ClusterEvent Event)
{
    /// <summary>The modules whose trials end.</summary>
    public IReadOnlyList<string> EndedTrials { get; init; } = [];

    /// <summary>The trials that begin. Each replaces an earlier trial of its module.</summary>
    public IReadOnlyList<CodeTrial> Trials { get; init; } = [];
}

/// <summary>The SQL for the deployed code of configuration versions. Methods that write must run inside a transaction.</summary>
internal static class DeploymentQueries
{
    /// <summary>Returns the deployment that applies to a configuration version.</summary>
    public static async ValueTask<Deployment> ReadAsync(StoreSession session, long version)
    {
        const string Applying = "(SELECT max(version) FROM deployment WHERE version <= $1)";
        var restored = session.Query(
            $"SELECT module, archive, notice FROM restored_code WHERE version = {Applying}",
            row => KeyValuePair.Create(row.Text(0), new RestoredCode(Archive(row, 1), row.Text(2))), version);
        return await session.ReadAsync(
            $"SELECT archive, origin, previous FROM deployment WHERE version = {Applying}",
            row => new Deployment(Archive(row, 0), row.Integer(1)) { Previous = row.Integer(2) }, version)
            .ConfigureAwait(false) is [var deployment]
            ? deployment with { Restored = restored.ToDictionary(StringComparer.Ordinal) }
            : Deployment.None;
    }

    public static async ValueTask<ConfigurationOutcome> ApplyAsync(StoreSession session, ConfigurationChange change, DeploymentChange deployment)
    {
        var outcome = await ConfigQueries.ApplyAsync(session, change).ConfigureAwait(false);
        if (!outcome.Applied) return outcome;
        var (version, (code, happened)) = (outcome.Current, deployment);
        foreach (var archive in code.Archives)
        {
            // The lock of the configuration excludes the removal of archives.
            if (!await ArchiveQueries.IsCompleteAsync(session, archive).ConfigureAwait(false)) throw ArchiveQueries.Missing(archive);
            ArchiveQueries.Release(session, archive);
        }

        session.Add(
            "INSERT INTO deployment (version, archive, origin, previous, summary) VALUES ($1, $2, $3, $4, $5)",
            version, code.Archive ?? "", code.Origin, code.Previous, happened.Detail);
        foreach (var (module, restored) in code.Restored)
        {
            session.Add(
                "INSERT INTO restored_code (version, module, archive, notice) VALUES ($1, $2, $3, $4)",
                version, module, restored.Archive ?? "", restored.Notice);
        }

        session.Add($"DELETE FROM code_trial WHERE NOT {IsOpen(session)}");
        foreach (var module in deployment.EndedTrials.Union(deployment.Trials.Select(trial => trial.Module)))
            session.Add("DELETE FROM code_trial WHERE module = $1", module);
        foreach (var trial in deployment.Trials)
        {
            session.Add(
                "INSERT INTO code_trial (module, version, previous_version, previous_archive, has_worked, accepted, started_ms) "
                + $"VALUES ($1, $2, $3, $4, $5, $6, {session.NowMs})",
                trial.Module, trial.Version, trial.PreviousVersion, trial.PreviousArchive ?? "", trial.HasWorked, string.Join(' ', trial.Accepted));
        }

        var comment = change.Comment.Length == 0 ? "" : $" ({change.Comment})";
        NodeQueries.Append(session, [happened with { Detail = $"version {version}{comment}: {happened.Detail}" }]);
        return outcome;
    }

    public static ValueTask<List<CodeTrial>> ReadTrialsAsync(StoreSession session) => session.ReadAsync(
        $"SELECT module, version, previous_version, previous_archive, has_worked, accepted FROM code_trial WHERE {IsOpen(session)} ORDER BY module",
        row => new CodeTrial(row.Text(0), row.Integer(1), row.Integer(2), Archive(row, 3), row.Boolean(4))
        {
            Accepted = row.Text(5).Split(' ', StringSplitOptions.RemoveEmptyEntries),
        });

    /// <summary>Also restarts the period of the trial, unless it has ended.</summary>
    public static void MarkWorked(StoreSession session, CodeTrial trial) => session.Add(
        $"UPDATE code_trial SET has_worked = $3, started_ms = {session.NowMs} WHERE module = $1 AND version = $2 AND {IsOpen(session)}",
        trial.Module, trial.Version, true);

    private static string IsOpen(StoreSession session) => $"(NOT has_worked OR {session.NowMs} - started_ms < {(long)CodeTrial.Duration.TotalMilliseconds})";

    private static string? Archive(ISqlRow row, int column) => row.Text(column) is { Length: > 0 } hash ? hash : null;
}
