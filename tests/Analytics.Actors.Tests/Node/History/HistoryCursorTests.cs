using Analytics.Actors.Node.History;
using Analytics.Actors.Node.Http.Stations;

namespace Analytics.Actors.Tests.Node.History;

/// <summary>Checks that paging returns each result once, however many results have the same time.</summary>
public class HistoryCursorTests
{
    [Fact]
    public async Task The_pages_contain_each_result_of_the_range_once_and_in_order()
    {
        for (var seed = 0; seed < 300; seed++)
        {
            var random = new Random(seed);
            var (times, limit) = (random.Next(1, 20), random.Next(1, 9));
            List<HistoryEntry> all = [.. Enumerable.Range(0, random.Next(40)).Select(id => new HistoryEntry("m", random.Next(times), $"{id}", 1, default))
                .OrderBy(one => one.TimeMs)];
            var query = new HistoryQuery("S", null, seed % 2 == 0 ? random.Next(5) : null, seed % 3 == 0 ? random.Next(20) : null, limit);
            List<HistoryEntry> read = [];
            HistoryCursor? before = null;
            do
            {
                var (entries, next) = await HistoryCursor.ReadPageAsync(new ListedHistory(all), query, before, CancellationToken.None);
                entries.Count.ShouldBeInRange(next is null ? 0 : limit, limit, $"seed {seed}");
                read.InsertRange(0, entries);
                before = HistoryCursor.Parse(next?.ToString() ?? "");
            }
            while (before is not null);
            read.ShouldBe(all.Where(entry => Matches(query, entry)), $"seed {seed}");
        }
    }

    private static bool Matches(HistoryQuery query, HistoryEntry entry) => !(entry.TimeMs < query.SinceMs) && !(entry.TimeMs >= query.UntilMs);

    private sealed class ListedHistory(List<HistoryEntry> all) : IResultHistory
    {
        public Task<HistoryPage> ReadAsync(HistoryQuery query, CancellationToken cancellation)
        {
            var found = all.FindAll(entry => Matches(query, entry));
            return Task.FromResult(new HistoryPage([.. found.TakeLast(query.Limit)], found.Count > query.Limit));
        }

        public Task ForgetAsync(string station, CancellationToken cancellation) => throw new NotSupportedException();
    }
}
