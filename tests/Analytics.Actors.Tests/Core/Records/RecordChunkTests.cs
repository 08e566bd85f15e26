using Analytics.Actors.Core.Records;
using Analytics.Actors.Tests.Workshop.Bench;

namespace Analytics.Actors.Tests.Core.Records;

public sealed class RecordChunkTests
{
    [Fact]
    public void Bytes_are_copied_and_stay_valid_until_their_record_is_released()
    {
        var chunk = RecordChunk.Rent(8, 2);
        var given = "abc"u8.ToArray();
        var first = chunk.Add(given);
        var second = chunk.Add("defgh"u8);
        given[0] = (byte)'x';

        chunk.Release();

        first.ToArray().ShouldBe("abc"u8.ToArray());
        second.ToArray().ShouldBe("defgh"u8.ToArray());
        chunk.Held.ShouldBe(1);
    }

    [Fact]
    public void Released_bytes_are_overwritten_in_tests()
    {
        var chunk = RecordChunk.Rent(3, 1);
        var value = chunk.Add("abc"u8);

        chunk.Release();

        value.ToArray().ShouldBe([0xDD, 0xDD, 0xDD]);
    }

    [Fact]
    public void A_released_buffer_is_reused()
    {
        var memory = Allocation.Of(() =>
        {
            var chunk = RecordChunk.Rent(200_000, 3);
            chunk.Add(new byte[10]);
            chunk.Release(3);
        });

        memory.ShouldBeLessThan(1_000);
    }

    [Fact]
    public void Oversized_and_empty_chunks_behave_like_other_chunks()
    {
        var large = RecordChunk.Rent(RecordChunk.PooledBytesMax + 1, 1);
        large.Add(new byte[RecordChunk.PooledBytesMax + 1]).Length.ShouldBe(RecordChunk.PooledBytesMax + 1);
        large.Release();
        large.Held.ShouldBe(0);

        var empty = RecordChunk.Rent(0, 1);
        empty.Add([]).Length.ShouldBe(0);
        empty.Release();
        empty.Held.ShouldBe(0);
    }

    [Fact]
    public void Adding_or_releasing_more_than_a_chunk_holds_throws()
    {
        var chunk = RecordChunk.Rent(RecordChunk.PooledBytesMax, 2);
        Should.Throw<InvalidOperationException>(() => chunk.Release(3)).Message.ShouldContain("holds 2");
        Should.Throw<InvalidOperationException>(() => chunk.Release(0));
        Should.Throw<ArgumentException>(() => chunk.Add(new byte[RecordChunk.PooledBytesMax + 1]));
        chunk.Release(2);
        Should.Throw<InvalidOperationException>(() => chunk.Release());
        Should.Throw<ArgumentOutOfRangeException>(() => RecordChunk.Rent(1, 0));
    }
}
