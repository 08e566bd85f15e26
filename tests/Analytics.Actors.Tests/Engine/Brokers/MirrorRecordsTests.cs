using Analytics.Actors.Engine.Brokers;
using Analytics.Actors.Engine.Checkpoints;

namespace Analytics.Actors.Tests.Engine.Brokers;

/// <summary>Tests that the repeats of a mirror are removed, and that the duplicates of its source stay. A letter is a record, and "|" is a restart.</summary>
public sealed class MirrorRecordsTests
{
    [Theory]
    [InlineData("abac|acd", "abacd")]
    [InlineData("abcabd|abde", "abcabde")]
    [InlineData("abcacd|acde", "abcacde")]
    [InlineData("abacad|acade", "abacade")]
    [InlineData("abacd|ac|acde", "abacde")]
    [InlineData("abacd|ac", "abacd")]
    // Runs of duplicates that follow each other are no restarts.
    [InlineData("abca|cabaz", "abcabaz")]
    [InlineData("abcdacaz", "abcdacaz")]
    [InlineData("abcacbaz", "abcacbaz")]
    public void Repeats_are_distinguished_from_the_duplicates_of_the_source(string mirror, string source)
    {
        var records = Collect(mirror.Replace("|", "", StringComparison.Ordinal).Select(letter => (int)letter));

        string.Concat(ValuesOf(records).Select(value => (char)value)).ShouldBe(source);
    }

    [Fact]
    public void A_mirror_yields_its_source_unless_it_both_stops_and_restarts_at_a_duplicate()
    {
        var random = TestSeed.Random(0);
        for (var round = 0; round < TestSeed.Scaled(2_000); round++)
        {
            var source = SourceWithDuplicates(random);
            var stop = random.Next(1, source.Count);
            var restart = random.Next(stop);
            var isBetweenDuplicates = IsDuplicate(source, stop - 1) && IsDuplicate(source, restart);
            if (isBetweenDuplicates) continue;
            List<int> mirror = [.. source[..stop], .. source[restart..]];

            ValuesOf(Collect(mirror)).ShouldBe(source, $"Mirror: {string.Join(' ', mirror)}");
        }
    }

    [Theory]
    [InlineData("abcbcd", 2, 0)]
    [InlineData("abacacd", 2, 1)]
    [InlineData("abcaad", 0, 2)]
    public void Skipped_repeats_and_kept_duplicates_are_counted(string mirror, long repeats, long duplicates)
    {
        var records = Collect(mirror.Select(letter => (int)letter));

        (records.RepeatCount, records.DuplicateCount).ShouldBe((repeats, duplicates));
    }

    [Fact]
    public void A_record_with_many_copies_is_kept_each_time()
    {
        const int Heartbeat = 0;
        var source = Enumerable.Range(1, 200_000).SelectMany(value => (int[])[Heartbeat, value]).ToList();

        Collect(source).All.Count.ShouldBe(source.Count);
    }

    // A producer sends a run of records again after at least one new record, and a new record follows.
    private static List<int> SourceWithDuplicates(Random random)
    {
        List<int> source = [];
        for (var value = 0; value < 12; value++)
        {
            source.Add(value);
            var sendsAgain = value is > 0 and < 11 && random.Next(3) == 0;
            if (!sendsAgain) continue;
            var first = random.Next(value);
            source.AddRange(Enumerable.Range(first, random.Next(1, value - first + 1)));
        }

        return source;
    }

    private static bool IsDuplicate(List<int> source, int index) => source.IndexOf(source[index]) < index;

    private static MirrorRecords Collect(IEnumerable<int> mirror)
    {
        var records = new MirrorRecords();
        foreach (var (offset, value) in mirror.Index()) records.Add(new MirrorRecord(offset, new RecordDigest(TimestampMs: 1, (uint)value), Envelope: 0));
        records.End();
        return records;
    }

    private static List<int> ValuesOf(MirrorRecords records) => [.. records.All.Select(record => (int)record.Digest.Checksum)];
}
