using System.IO.Compression;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Transforms;
using Analytics.Actors.Engine.Routing;
using Analytics.Actors.Node.Hosting;
using Analytics.Actors.Tests.Core.Pipeline;

namespace Analytics.Actors.Tests.Core.Transforms;

/// <summary>Tests that the estimate of a transform's memory covers what the transform allocates, and that threads share that memory.</summary>
[Trait("Tier", "Component")]
public class TransformMemoryTests
{
    private const string Unnest = "value.readings[].{stationId: $.value.site, gun: gun, kw: kw}";
    private const int Megabyte = 1024 * 1024;

    private static readonly byte[] Document = JsonSerializer.SerializeToUtf8Bytes(new
    {
        rows = Enumerable.Range(0, 1_000).Select(row => new { n = row, id = $"r{row}" }), zeros = new int[10_000], text = new string('\u0001', 20_000),
        named = Enumerable.Range(0, 2_000).ToDictionary(row => $"f{row}"), nested = Enumerable.Repeat(new int[1], 4_000),
        json = ListOf("{}", 2_000),
    });

    public static TheoryData<string> Expressions => new(
        "rows[].{a: n, b: id, c: $.zeros[0]}", "rows[*].[@, [@]]", "zeros[*].[`{}`]", "zeros[*]", "zeros[::-1]", "zeros[?@ == `0`]", "nested[][]",
        "nested[*][*]", "nested[*][:1]", "named.*", "rows[*].n || n", "!(rows[*])", "(rows[*]) == (rows[*])", "rows[*] | [0]", "[rows] | [@, @]",
        "[$]", "let $a = rows in $a[0]", "max_by(zeros, &@)",
        "rows[*].[let $a = n in $a]", "map(&{a: @}, zeros)", "map(&@ + `1`, zeros)", "sort(zeros)", "sort_by(rows, &id)", "reverse(rows)",
        "zip(zeros, zeros)", "items(named)", "keys(named)", "values(named)", "from_items(items(named))", "merge(named, named)", "group_by(rows, &id)",
        "to_array(named)", "to_string(@)", "to_string([text])", "split(text, '')", "join(text, rows[:9].id)", "pad_left('', `400000`)",
        "replace(text, text[:1], 'long text')", "rows[:9].upper($.text)", "rows[:9].[$.text[1:]]", "from_json(json)", "length(from_json(json))");

    // Each expression is repeated until the budget is exhausted. The allocated bytes include garbage, which the estimate need not cover.
    [Theory, MemberData(nameof(Expressions))]
    public void An_expression_fails_before_it_allocates_much_more_than_the_remaining_memory(string expression)
    {
        const int RemainingBytes = 2 * Megabyte;
        var transform = new Transform($"[{string.Join(", ", Enumerable.Repeat($"({expression})", 60))}]");
        var input = JsonTokens.Parse(Document)!;
        var before = GC.GetAllocatedBytesForCurrentThread();
        Should.Throw<TransformException>(() => transform.Evaluate(input, Transform.ValueBytesMax, MemoryBudget.BytesMax - RemainingBytes))
            .Message.ShouldContain("256 MB of memory");
        (GC.GetAllocatedBytesForCurrentThread() - before).ShouldBeLessThan(8 * RemainingBytes);
    }

    [Theory]
    [InlineData("{}")]
    [InlineData("[[]]")]
    [InlineData("0")]
    [InlineData("\"a\"")]
    [InlineData("""{"gun":1}""")]
    [InlineData("""{"gun":1,"kw":2.5,"at":"2025-11-04T08:00:00Z","on":true}""")]
    public void The_estimate_of_a_parsed_value_is_close_to_what_parsing_allocates(string element)
    {
        var json = Encoding.UTF8.GetBytes(ListOf(element, 1_000));
        JsonTokens.Parse(json);
        var before = GC.GetAllocatedBytesForCurrentThread();
        JsonTokens.Parse(json);
        (GC.GetAllocatedBytesForCurrentThread() - before).ShouldBeLessThan(TokenSizes.Of(json.AsSpan()) * 3 / 2);
    }

    [Fact]
    public void The_unnest_recipe_fits_100000_readings_into_the_memory_budget()
    {
        var held = new RecordedMemory();
        Split(Unnest, $$"""{"site":"S1","readings":{{ListOf("""{"gun":1,"kw":2.5}""", 5_000)}}}""", memory: held).Items.Count.ShouldBe(5_000);

        (20 * (held.Amounts.Max() - MemoryBudget.StepBytes)).ShouldBeInRange(MemoryBudget.BytesMax / 2, MemoryBudget.BytesMax);
        held.Amounts[^1].ShouldBe(0);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_value_or_key_with_too_many_tokens_is_refused_without_being_parsed(bool isKey)
    {
        var flood = Encoding.UTF8.GetBytes(ListOf("{}", 600_000));
        var before = GC.GetAllocatedBytesForCurrentThread();
        var rejected = Split("value", isKey ? "1"u8.ToArray() : flood, isKey ? flood : null).Rejected.ShouldHaveSingleItem();

        (GC.GetAllocatedBytesForCurrentThread() - before).ShouldBeLessThan(8 * Megabyte);
        rejected.Reason.ToString().ShouldStartWith("too-large: The record has too many values");
    }

    [Fact]
    public void A_compressed_value_is_not_expanded_to_a_higher_record_size_limit()
    {
        Split("value", Gzip(new byte[Transform.ExpandedBytesMax + 1]), null).Rejected.ShouldHaveSingleItem().Reason.Detail
            .ShouldBe("The value exceeds the limit of 4194304 bytes for a transform.");
        Split("{stationId: 'S1', n: length(value)}", Gzip(JsonSerializer.SerializeToUtf8Bytes(new string('a', 300_000))), null).Items.ShouldHaveSingleItem();

        static byte[] Gzip(byte[] plain)
        {
            var bytes = new MemoryStream();
            using (var gzip = new GZipStream(bytes, CompressionLevel.Fastest)) gzip.Write(plain);
            return bytes.ToArray();
        }
    }

    [Theory]
    [InlineData(true, 0, 1)]
    [InlineData(false, 1, 10_001)]
    public void Many_invalid_items_reject_the_whole_result_only_while_the_last_release_runs(bool precedesUpgrade, int items, int rejected)
    {
        var split = Split("[[{stationId: 'S1'}], value][]", Encoding.UTF8.GetBytes(ListOf("1", 10_001)), null, precedesUpgrade: precedesUpgrade);

        (split.Items.Count, split.Rejected.Count).ShouldBe((items, rejected));
    }

    [Theory]
    [InlineData("value", 250_001, "too-many-items", "more than 250,000 items")]
    [InlineData("from_items([[pad_left('', `70000`), `1`]])", 1, "transform-failed", "a field name")]
    public void A_result_that_exceeds_a_limit_is_one_dead_letter(string expression, int count, string code, string cause)
    {
        var split = Split(expression, ListOf("1", count));

        split.Items.ShouldBeEmpty();
        split.Rejected.ShouldHaveSingleItem().Reason.Code.ShouldBe(code);
        split.Rejected[0].Reason.Detail.ShouldContain(cause);
    }

    [Theory]
    [InlineData("value", "[", "1,", "1]", "list")]
    [InlineData("value", "", "{}", "", "list")]
    [InlineData("to_string([value])[1:-1]", "[", "1,", "1]", "list")]
    [InlineData("{rows: value}", "[", "1,", "1]", "rows")]
    public void A_list_inside_a_string_has_the_limit_on_items(string expression, string start, string element, string end, string envelope)
    {
        var text = start + string.Concat(Enumerable.Repeat(element, RecordLimits.ItemsMax + 1)) + end;
        var split = Split(expression, JsonSerializer.SerializeToUtf8Bytes(text), "S1"u8.ToArray(), envelope: envelope);

        split.Items.ShouldBeEmpty();
        split.Rejected.ShouldHaveSingleItem().Reason.Code.ShouldBe("too-many-items");
    }

    [Fact]
    public void The_items_inside_a_string_take_shared_memory()
    {
        var held = new RecordedMemory();
        var value = JsonSerializer.SerializeToUtf8Bytes(ListOf("{}", 20_000));

        Split("value", value, "S1"u8.ToArray(), held).Items.Count.ShouldBe(20_000);
        held.Amounts.Max().ShouldBeGreaterThan(20_000 * 200);
    }

    [Fact]
    public void A_long_string_is_written_unchanged()
    {
        var text = "\"" + string.Concat(Enumerable.Repeat("\U0001F50C", 40_000));
        JsonSerializer.Deserialize<string>(JsonTokens.Serialize(text, new MemoryBudget()).Span).ShouldBe(text);
    }

    [Fact]
    public void The_heap_is_prepared_only_for_large_steps()
    {
        var count = 0;
        var budget = new MemoryBudget(new TransformMemory(() => count++));
        for (var step = 0; step < 100; step++) budget.Spend(Megabyte);
        count.ShouldBe(0);
        budget.Spend(TransformMemory.LargeStepBytes);
        count.ShouldBe(1);
        budget.Release();
        budget.Require(TransformMemory.LargeStepBytes);
        count.ShouldBe(2);
        budget.Release();
    }

    [Fact]
    public void Threads_hold_at_most_the_shared_memory_and_one_whole_budget()
    {
        var memory = new TransformMemory();
        var held = new long[6];
        var gate = new Lock();
        var (peakBytes, progressCount) = (0L, 0);
        var threads = Enumerable.Range(0, held.Length).Select(number => new Thread(() => Run(number))).ToList();
        threads.ForEach(thread => thread.Start());
        threads.ForEach(thread => thread.Join());

        peakBytes.ShouldBeInRange(MemoryBudget.BytesMax, MemoryBudget.BytesMax + TransformMemory.SharedBytesMax);
        progressCount.ShouldBeGreaterThanOrEqualTo(20 * held.Length);

        void Run(int number)
        {
            TransformMemory.Progressed = () => Interlocked.Increment(ref progressCount);
            for (var record = 0; record < 20; record++)
            {
                for (var bytes = MemoryBudget.BytesMax / 64; bytes <= MemoryBudget.BytesMax >> (record % 4); bytes *= 2)
                {
                    memory.Hold(bytes);
                    Note(number, bytes);
                    Thread.Yield();
                }

                Note(number, 0);
                memory.Hold(0);
            }
        }

        void Note(int number, long bytes)
        {
            lock (gate)
            {
                held[number] = bytes;
                peakBytes = Math.Max(peakBytes, held.Sum());
            }
        }
    }

    private static string ListOf(string element, int count) => $"[{string.Join(',', Enumerable.Repeat(element, count))}]";

    private static SplitRecord Split(string expression, string value, ITransformMemory? memory = null) =>
        Split(expression, Encoding.UTF8.GetBytes(value), null, memory);

    private static SplitRecord Split(
        string expression, byte[] value, byte[]? key, ITransformMemory? memory = null, string? envelope = null, bool precedesUpgrade = false)
    {
        var topic = new JsonObject { ["source"] = "raw", ["unwrap"] = "gzip", ["transform"] = expression };
        if (envelope is not null) topic["envelope"] = envelope;
        var pipeline = PipelineFiles.Valid($$"""{ "topics": { "A": {{topic.ToJsonString()}} }, "modules": {} }""");
        var split = new SplitRecord();
        var record = new LogRecord(new TopicPartition("raw", 0), 0, 0, value, key is null ? default(ReadOnlyMemory<byte>?) : key);
        new SourceSplitter(pipeline.Sources["raw"], 512 * Megabyte, memory, precedesUpgrade).Split(record, split);
        return split;
    }

    private sealed class RecordedMemory : ITransformMemory
    {
        public List<long> Amounts { get; } = [];

        public void Hold(long bytes) => Amounts.Add(bytes);
    }
}
