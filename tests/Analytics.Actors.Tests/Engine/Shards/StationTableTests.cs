using System.Text;
using Analytics.Actors.Engine.Shards;
using Analytics.Actors.Engine.Stations;
using Analytics.Actors.Tests.Core.Pipeline;

namespace Analytics.Actors.Tests.Engine.Shards;

/// <summary>Checks that stations are found by id and evicted in least-recently-used order.</summary>
public class StationTableTests
{
    private static readonly StationContext Context = StationContexts.Create(PipelineFiles.DefaultConfiguration());

    [Theory]
    [InlineData("1734000000000000001")]
    [InlineData("0b8f2f0e-8f57-4d55-9a31-2d6c3a2b9f10")]
    [InlineData("a station whose id is longer than those that most platforms give")]
    [InlineData("站点-七")]
    [InlineData("S")]
    public void A_station_is_found_by_the_bytes_of_its_id_and_by_no_others(string id)
    {
        var table = new StationTable();
        var station = New(id);
        table.Add(station);
        Find(table, id).ShouldBe(station);
        table[id].ShouldBe(station);
        foreach (var other in (string[])[id + "1", id[..^1], id[..^1] + "x", id.ToUpperInvariant() + " "])
        {
            Find(table, other).ShouldBeNull();
            station.HasId(Encoding.UTF8.GetBytes(other)).ShouldBeFalse();
            table.ContainsKey(other).ShouldBeFalse();
        }
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void The_table_behaves_like_a_dictionary(int seed)
    {
        var random = TestSeed.Random(seed);
        var table = new StationTable();
        var dictionary = new Dictionary<string, Station>();
        for (var step = 0; step < 20_000; step++)
        {
            // The table grows to several hundred stations, shrinks, and grows again.
            var id = $"S{random.Next(700)}";
            var removes = random.Next(100) < (step / 4_000 % 2 == 0 ? 20 : 80);
            if (dictionary.TryGetValue(id, out var known))
            {
                Find(table, id).ShouldBe(known);
                if (!removes) continue;
                table.Remove(known);
                dictionary.Remove(id);
            }
            else
            {
                Find(table, id).ShouldBeNull();
                if (removes) continue;
                dictionary.Add(id, known = New(id));
                table.Add(known);
            }

            table.Count.ShouldBe(dictionary.Count);
            if (step % 500 > 0) continue;
            table.Values.Order(ById).ShouldBe(dictionary.Values.Order(ById));
            for (var index = 0; index < table.Count; index++) table.At(index).Entry.TableIndex.ShouldBe(index);
            dictionary.Keys.ShouldAllBe(key => table[key] == dictionary[key]);
        }
    }

    [Fact]
    public void At_the_limit_the_least_recently_used_station_is_evicted()
    {
        var residents = Residents(capacity: 3, [.. Enumerable.Range(1, 3).Select(number => $"S{number}")]);
        residents.Use(residents.Find("S1")!, 1);
        residents.Use(residents.Find("S2")!, 1);
        residents.Add(New("S4"), 2);
        residents.Passivate(long.MinValue, 0).ShouldBe(1);
        residents.Stations.Keys.ShouldBe(["S1", "S2", "S4"], ignoreOrder: true);
    }

    [Fact]
    public void Below_the_limit_a_station_is_passivated_only_after_its_idle_time()
    {
        // A use at 100 is within an eighth of the idle time of 1,000, so it does not move the station in the LRU list.
        var residents = Residents(capacity: 10, "S1", "S2", "S3");
        residents.Use(residents.Find("S1")!, 100);
        residents.Passivate(idleSinceMs: 50, 0).ShouldBe(2);
        residents.Stations.Keys.ShouldBe(["S1"]);
        residents.Passivate(idleSinceMs: 100, 0).ShouldBe(0);
        residents.Passivate(idleSinceMs: 101, 0).ShouldBe(1);
    }

    [Fact]
    public void Below_the_limit_the_LRU_order_is_accurate_to_an_eighth_of_the_idle_time()
    {
        var residents = Residents(capacity: 4, "S1", "S2", "S3");
        residents.Use(residents.Find("S1")!, 200);
        residents.Use(residents.Find("S2")!, 100);
        residents.Add(New("S4"), 300);
        residents.Add(New("S5"), 300);
        residents.Add(New("S6"), 300);
        residents.Passivate(long.MinValue, 0).ShouldBe(2);
        residents.Stations.Keys.ShouldBe(["S1", "S4", "S5", "S6"], ignoreOrder: true);
    }

    private static readonly IComparer<Station> ById = Comparer<Station>.Create((left, right) => string.CompareOrdinal(left.Id, right.Id));

    private static ResidentStations Residents(int capacity, params string[] ids)
    {
        var residents = new ResidentStations(capacity, 1_000);
        foreach (var id in ids) residents.Add(New(id), 0);
        return residents;
    }

    private static Station? Find(StationTable table, string id)
    {
        var bytes = Encoding.UTF8.GetBytes(id);
        return table.Find(bytes);
    }

    private static Station New(string id) => new(id, Context);
}
