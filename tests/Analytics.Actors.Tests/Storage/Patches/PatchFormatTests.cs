using System.Text;
using Analytics.Actors.Storage.Patches;

namespace Analytics.Actors.Tests.Storage.Patches;

public sealed class PatchFormatTests
{
    [Fact]
    public void The_format_is_stable()
    {
        const string Pinned = "29251CE800191A0239390404022C200B5701210002";
        var from = "first entry, second entry, register 1234 kWh"u8.ToArray();
        var state = "second entry, register 1299 kWh, first entry!"u8.ToArray();

        Convert.ToHexString(PatchFormat.Create(from, state, 100)!).ShouldBe(Pinned);
        PatchFormat.Apply(from, Convert.FromHexString(Pinned)).ShouldBe(state);
    }

    [Fact]
    public void A_patch_restores_any_state_and_respects_its_limit()
    {
        var random = new Random(1);
        for (var round = 0; round < 3_000; round++)
        {
            var (from, state) = RandomPair(random);
            var patch = PatchFormat.Create(from, state, (2 * state.Length) + 20).ShouldNotBeNull();

            PatchFormat.Apply(from, patch).AsSpan().SequenceEqual(state).ShouldBeTrue($"round {round}");
            PatchFormat.Create(from, state, patch.Length + 64).ShouldNotBeNull();
            PatchFormat.Create(from, state, random.Next(patch.Length)).ShouldBeNull();
        }
    }

    [Theory]
    [InlineData(20, 100)]
    [InlineData(5_000, 1_000)]
    public void The_patch_of_a_sliding_window_holds_little_more_than_the_new_entry(int entries, int bytesMax)
    {
        byte[] Window(int first) => Encoding.UTF8.GetBytes(string.Join(',', Enumerable.Range(first, entries).Select(number =>
            $$"""{"gunNo":"1","transactionId":{{number * 7_919}},"kwh":{{number * 31 % 97}},"stopReason":"Local"}""")));

        PatchFormat.Create(Window(1), Window(2), bytesMax).ShouldNotBeNull();
    }

    [Fact]
    public void A_damaged_patch_never_gives_another_state()
    {
        var random = new Random(2);
        for (var round = 0; round < 3_000; round++)
        {
            var (from, state) = RandomPair(random);
            var patch = PatchFormat.Create(from, state, (2 * state.Length) + 20)!;
            for (var left = random.Next(1, 4); left > 0; left--) patch[random.Next(patch.Length)] = (byte)random.Next(256);

            var restored = PatchFormat.Apply(from, patch.AsSpan(0, random.Next(3) == 0 ? random.Next(patch.Length) : patch.Length));

            (restored is null || restored.AsSpan().SequenceEqual(state)).ShouldBeTrue($"round {round}");
        }
    }

    private static (byte[] From, byte[] State) RandomPair(Random random)
    {
        var alphabet = Enumerable.Range(0, random.Next(1, 257)).Select(value => (byte)value).ToArray();
        var from = random.GetItems(alphabet, random.Next(4) == 0 ? random.Next(12) : random.Next(2_000));
        List<byte> state = [];
        for (var left = random.Next(6); left > 0; left--)
        {
            state.AddRange(random.GetItems(alphabet, random.Next(3) * random.Next(20)));
            var start = random.Next(from.Length + 1);
            state.AddRange(from.AsSpan(start, random.Next(from.Length - start + 1)));
        }

        return (from, [.. state]);
    }
}
