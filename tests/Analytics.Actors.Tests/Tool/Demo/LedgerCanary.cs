using System.Text.Json.Nodes;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Records.Binary;
using Analytics.Actors.Tool.Demo;
using Analytics.Actors.Tool.Demo.Verification;

namespace Analytics.Actors.Tests.Tool.Demo;

/// <summary>A correct upload, and the stations that its source record named.</summary>
internal sealed record UploadSample(string Module, bool IsLegacy, IReadOnlyList<string> Stations, byte[] Value);

/// <summary>
/// Injects faults into copies of a run's data and applies the comparisons of the demo's ledger. A fault counts as detected only if the comparison
/// reports that fault in addition to the differences that it reported before.
/// </summary>
internal static class LedgerCanary
{
    /// <summary>Injects faults into the checksums, the dead letters and one upload of each module of a run.</summary>
    public static IReadOnlyList<PlantedFault> Run(FlawlessRun run)
    {
        run.Feed();
        var places = run.Acknowledgements
            .SelectMany(entry => entry.Record.Expectation.Events.Select(stationEvent => (
                Key: new ChecksumKey(Murmur2.Partition(stationEvent.Station, FlawlessRun.Shards), entry.Record.Topic, entry.Partition),
                Place: new EventOffset(entry.Offset, stationEvent.Index, 0))))
            .ToLookup(stationEvent => stationEvent.Key, stationEvent => stationEvent.Place);
        var stationsByBatch = run.Acknowledgements.ToDictionary(
            entry => $"{entry.Record.Topic}:{entry.Partition}:{entry.Offset}", entry =>
                entry.Record.Expectation.Events.Select(stationEvent => stationEvent.Station).ToList());
        var samples = run.Uploads.GroupBy(upload => upload.Topic).Select(uploads => uploads.Select(Sample).MaxBy(sample => sample.Stations.Count)!);
        return Run(
            ChecksumComparison.Sum(run.Ledger.ExpectedChecksums(), _ => true), run.Checksums, key => (places[key], places.Contains(key)),
            run.DeadLetters.ToHashSet(), run.DeadLetters.CountBy(deadLetter => deadLetter).ToDictionary(), [.. samples]);

        UploadSample Sample(UploadRecord record)
        {
            var json = JsonNode.Parse(record.Value.Span)!;
            return new UploadSample((string)json["module"]!, json["results"] is not null, stationsByBatch[(string)json["batch_id"]!], record.Value.ToArray());
        }
    }

    public static IReadOnlyList<PlantedFault> Run(
        IReadOnlyDictionary<ChecksumKey, EventChecksum> expected, IReadOnlyDictionary<ChecksumKey, EventChecksum> applied, ChecksumComparison.PlacesOf places,
        IReadOnlySet<DeadLetterKey> deadLettersExpected, IReadOnlyDictionary<DeadLetterKey, int> deadLettersRead, IReadOnlyList<UploadSample> samples)
    {
        var planted = new List<PlantedFault>();
        PlantInChecksums(planted, expected, applied, places);
        PlantInDeadLetters(planted, deadLettersExpected, deadLettersRead);
        foreach (var sample in samples.Count > 0 ? samples : [Invented()]) PlantInUpload(planted, sample);
        return planted;
    }

    private static void PlantInChecksums(
        List<PlantedFault> planted, IReadOnlyDictionary<ChecksumKey, EventChecksum> expected, IReadOnlyDictionary<ChecksumKey, EventChecksum> applied,
        ChecksumComparison.PlacesOf places)
    {
        // The faults need a shard and partition whose checksums agree and that has a known record position.
        var candidates = expected.OrderBy(entry => entry.Key.Topic, StringComparer.Ordinal).ThenBy(entry => entry.Key.Partition)
            .ThenBy(entry => entry.Key.Shard)
            .Where(entry => applied.TryGetValue(entry.Key, out var checksum) && checksum == entry.Value && places(entry.Key).Places.Any())
            .Select(entry => entry.Key).Take(1).ToArray();
        var copy = new Dictionary<ChecksumKey, EventChecksum>(applied);
        if (candidates.Length == 0)
        {
            // No checksums agree, so add a synthetic partition to copies of both sides.
            var invented = new ChecksumKey(0, "canary", 0);
            expected = new Dictionary<ChecksumKey, EventChecksum>(expected) { [invented] = default(EventChecksum).With(new EventOffset(7, 0, 0)).With(new EventOffset(8, 0, 0)) };
            copy[invented] = expected[invented];
            var known = places;
            places = key => key == invented ? ([new EventOffset(7, 0, 0), new EventOffset(8, 0, 0)], true) : known(key);
            candidates = [invented];
        }

        var at = candidates[0];
        var whole = copy[at];
        var place = places(at).Places.First();
        var (lostBefore, duplicatedBefore) = Compare(whole);
        planted.Add(new PlantedFault("one applied part is missing", Compare(whole.Without(place)) == (lostBefore + 1, duplicatedBefore)));
        planted.Add(new PlantedFault("one part was applied twice", Compare(whole.With(place)) == (lostBefore, duplicatedBefore + 1)));
        var elsewhere = place with { Index = place.Index + 1_000_000 };
        planted.Add(new PlantedFault("one part is missing and another one came instead",
            Compare(whole.Without(place).With(elsewhere)) == (lostBefore + 1, duplicatedBefore + 1)));

        (long Lost, long Duplicated) Compare(EventChecksum altered)
        {
            copy[at] = altered;
            var differences = ChecksumComparison.Compare(expected, copy, places);
            return (differences.Sum(difference => difference.Lost), differences.Sum(difference => difference.Duplicated));
        }
    }

    private static void PlantInDeadLetters(List<PlantedFault> planted, IReadOnlySet<DeadLetterKey> expected, IReadOnlyDictionary<DeadLetterKey, int> read)
    {
        var expectedKeys = expected.ToHashSet();
        var readCounts = read.ToDictionary();
        var present = expectedKeys.FirstOrDefault(key => readCounts.GetValueOrDefault(key) == 1);
        if (present == default)
        {
            present = new DeadLetterKey("canary", 0, 7, 0, "not-json");
            expectedKeys.Add(present);
            readCounts[present] = 1;
        }

        var before = DeadLetterComparison.Compare(expectedKeys, readCounts);
        readCounts.Remove(present);
        planted.Add(new PlantedFault("one dead letter is removed", DeadLetterComparison.Compare(expectedKeys, readCounts).Missing.Count == before.Missing.Count
            + 1));
        readCounts[present] = 2;
        planted.Add(new PlantedFault(
            "one dead letter is there twice", DeadLetterComparison.Compare(expectedKeys, readCounts).Repeated.Count == before.Repeated.Count + 1));
        readCounts[present] = 1;
        readCounts[present with { Index = present.Index + 1_000_000 }] = 1;
        planted.Add(new PlantedFault("a dead letter is there that nothing caused",
            DeadLetterComparison.Compare(expectedKeys, readCounts).Unexpected.Count == before.Unexpected.Count + 1));
    }

    private static void PlantInUpload(List<PlantedFault> planted, UploadSample sample)
    {
        var isRight = Faults(sample, _ => { }, null) == 0;
        var list = sample.IsLegacy ? "results" : "stations";
        Plant("one upload holds another station", upload =>
        {
            if (((JsonArray)upload[list]!).Count > 0) upload[list]![0]!["station_id"] = "canary";
            else upload["missing"]!.AsArray().Add("canary");
        });
        Plant("one upload holds a station twice", upload =>
        {
            upload["failed"]!.AsArray().Add(sample.Stations[0]);
            upload["missing"]!.AsArray().Add(sample.Stations[0]);
        });
        Plant("one upload miscounts its stations",
            upload => upload[sample.IsLegacy ? "stations_count" : "station_count"] = ((JsonArray)upload[list]!).Count + 1);
        Plant("one upload expects another number of stations", upload => upload["expected_count"] = sample.Stations.Count + 1);
        planted.Add(new PlantedFault($"{sample.Module}: one revision is uploaded twice",
            isRight && Faults(sample, _ => { }, new OpenBatch { Revision = 1 }) > 0));

        void Plant(string fault, Action<JsonObject> alter) =>
            planted.Add(new PlantedFault($"{sample.Module}: {fault}", isRight && Faults(sample, alter, null) > 0));
    }

    private static int Faults(UploadSample sample, Action<JsonObject> alter, OpenBatch? before)
    {
        var json = JsonNode.Parse(sample.Value)!.AsObject();
        alter(json);
        var (upload, fault) = DemoUpload.Read(System.Text.Encoding.UTF8.GetBytes(json.ToJsonString()));
        if (upload is null || fault is not null) return 1;
        var alone = BatchCheck.CheckFormat(upload, sample.Module, sample.IsLegacy);
        return alone.Count > 0 ? alone.Count : BatchCheck.InBatch(upload, sample.Stations, before).Count;
    }

    private static UploadSample Invented() => new("canary", false, ["A", "B"],
        """
        {"batch_id":"T:0:7","module":"canary","timestamp":1.0,"stations":[{"station_id":"A"}],"station_count":1,"expected_count":2,"failed":["B"],
        "missing":[],"revision":1}
        """u8.ToArray());
}
