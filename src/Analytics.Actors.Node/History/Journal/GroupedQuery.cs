using System.Data.Common;
using System.Globalization;

namespace Analytics.Actors.Node.History.Journal;

/// <summary>
/// Runs a lookup for many stations in one statement. Requests that arrive while a statement runs share the next one, because a round trip
/// costs far more than a row.
/// </summary>
/// <param name="select">A query over the table <c>wanted(request, p0, p1, ...)</c>, whose first column is <c>request</c>.</param>
/// <param name="read">Reads a row from its second column on.</param>
internal sealed class GroupedQuery<T>(JournalDatabase database, string select, Func<DbDataReader, T> read)
{
    private const int RequestsMax = 100;

    private readonly Lock gate = new();
    private readonly Queue<Request> waiting = new();
    private bool isRunning;

    /// <summary>Returns the rows for one set of values.</summary>
    /// <exception cref="HistoryUnavailableException">The statement has failed.</exception>
    public Task<List<T>> RunAsync(string[] values, CancellationToken cancellation)
    {
        var request = new Request(values);
        lock (gate)
        {
            waiting.Enqueue(request);
            if (!isRunning) _ = Task.Run(DrainAsync, CancellationToken.None);
            isRunning = true;
        }

        return request.Task.WaitAsync(cancellation);
    }

    private async Task DrainAsync()
    {
        while (Take(RequestsMax, endsIfEmpty: true) is { Count: > 0 } group)
        {
            try
            {
                var rows = await database.QueryAsync(
                    SqlFor(group), [.. group.SelectMany(request => request.Values)], row => (Index: row.GetInt32(0), Value: read(row)),
                    CancellationToken.None).ConfigureAwait(false);
                var found = rows.ToLookup(row => row.Index, row => row.Value);
                for (var index = 0; index < group.Count; index++) group[index].SetResult([.. found[index]]);
            }
            catch (Exception failure)
            {
                // The waiting requests fail too. Otherwise they would wait for one timeout per group.
                foreach (var request in group.Concat(Take(int.MaxValue, endsIfEmpty: false))) request.TrySetException(failure);
            }
        }
    }

    private List<Request> Take(int count, bool endsIfEmpty)
    {
        lock (gate)
        {
            List<Request> taken = [];
            while (taken.Count < count && waiting.TryDequeue(out var request)) taken.Add(request);
            if (endsIfEmpty && taken.Count == 0) isRunning = false;
            return taken;
        }
    }

    private string SqlFor(List<Request> group)
    {
        var width = group[0].Values.Length;
        var rows = Enumerable.Range(0, group.Count)
            .Select(index => string.Create(CultureInfo.InvariantCulture, $"({index}, {Names("@p", index * width)})"));
        return $"WITH wanted(request, {Names("p", 0)}) AS (VALUES {string.Join(", ", rows)}) {select}";

        string Names(string prefix, int first) =>
            string.Join(", ", Enumerable.Range(first, width).Select(number => prefix + number.ToString(CultureInfo.InvariantCulture)));
    }

    private sealed class Request(string[] values) : TaskCompletionSource<List<T>>(TaskCreationOptions.RunContinuationsAsynchronously)
    {
        public string[] Values => values;
    }
}
