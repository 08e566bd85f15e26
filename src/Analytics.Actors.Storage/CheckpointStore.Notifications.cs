namespace Analytics.Actors.Storage;

// What each notification target has been notified of. It is stored among the named rules, where the nodes of release 0.10 read and write it too.
partial class CheckpointStore
{
    private const string NotifiedPrefix = "notified ";

    /// <summary>Returns the stored text of a target, or null if it has received no message.</summary>
    public async ValueTask<string?> ReadNotifiedAsync(string target, CancellationToken cancellation) => (await QueryAsync(
        session => session.ReadAsync("SELECT rule FROM routing_rule WHERE name = $1", row => row.Text(0), NotifiedPrefix + target),
        cancellation).ConfigureAwait(false)).FirstOrDefault();

    /// <summary>
    /// Replaces the stored text of a target. The write has no fence: if a former sender delivers a late message, the store must describe
    /// that message, so that the next comparison corrects it.
    /// </summary>
    public ValueTask WriteNotifiedAsync(string target, string text, CancellationToken cancellation) => ChangeAsync(
        session => session.Add(
            "INSERT INTO routing_rule (name, rule) VALUES ($1, $2) ON CONFLICT (name) DO UPDATE SET rule = excluded.rule", NotifiedPrefix + target, text),
        cancellation);
}
