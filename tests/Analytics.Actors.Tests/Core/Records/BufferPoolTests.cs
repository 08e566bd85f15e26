using Analytics.Actors.Core.Records.Binary;

namespace Analytics.Actors.Tests.Core.Records;

/// <summary>Checks that the pool of record and envelope buffers serves a steady stream, and stays bounded after a burst.</summary>
public class BufferPoolTests
{
    [Fact]
    public void After_a_burst_the_pool_keeps_at_most_the_limit_of_each_size()
    {
        var pool = new BufferPool();
        foreach (var length in new[] { 1, 1_000, 70_000, 300_000, BufferPool.LengthMax })
        {
            var rented = Enumerable.Range(0, 400).Select(_ => pool.Rent(length)).ToList();
            rented.ShouldAllBe(buffer => buffer.Length >= length);
            foreach (var buffer in rented) pool.Return(buffer);
        }

        // The size classes are 1 KB (shared by two lengths), 128 KB, 512 KB and 1 MB.
        pool.PooledBytes.ShouldBe(256 * 1024 + 3 * BufferPool.KeptBytesMax);

        // The first call starts a measurement. The demand is then two concurrent 128 KB buffers and nothing else.
        pool.Shrink();
        byte[][] needed = [pool.Rent(70_000), pool.Rent(70_000)];
        foreach (var buffer in needed) pool.Return(buffer);
        pool.Shrink();
        pool.PooledBytes.ShouldBe(2 * 128 * 1024);
        pool.Shrink();
        pool.PooledBytes.ShouldBe(0);
    }

    [Fact]
    public void A_pool_that_is_cleared_between_two_measurements_keeps_only_later_buffers()
    {
        var pool = new BufferPool();
        pool.Return(pool.Rent(100_000));
        pool.Shrink();

        pool.Clear();
        pool.PooledBytes.ShouldBe(0);

        pool.Return(new byte[128 * 1024]);
        pool.Shrink();
        pool.PooledBytes.ShouldBe(128 * 1024);
    }

    [Fact]
    public void A_returned_buffer_is_reused()
    {
        var pool = new BufferPool();
        var first = pool.Rent(100_000);
        pool.Return(first);
        pool.Rent(90_000).ShouldBeSameAs(first);
        pool.Rent(90_000).ShouldNotBeSameAs(first);
    }

    [Fact]
    public void Oversized_and_foreign_buffers_are_not_kept()
    {
        var pool = new BufferPool();
        pool.Return(pool.Rent(BufferPool.LengthMax + 1));
        pool.Return([]);
        pool.Return(new byte[5_000]);
        pool.PooledBytes.ShouldBe(0);
    }

    [Fact]
    public void A_cleared_pool_holds_nothing_and_can_shrink()
    {
        var pool = new BufferPool();
        pool.Return(pool.Rent(100_000));
        pool.Shrink();

        pool.Clear();
        pool.Shrink();

        pool.PooledBytes.ShouldBe(0);
    }
}
