using Analytics.Actors.Modules.Workers;

namespace Analytics.Actors.Tests.Modules.Workers;

[Trait("Tier", "Component")]
public class WorkerChannelTests
{
    private const string Script = """
        import io, random
        from analytics_actors import worker

        class Pieces(io.RawIOBase):
            def __init__(self, data, rng):
                self.data, self.rng = io.BytesIO(data), rng
            def readable(self):
                return True
            def readinto(self, buffer):
                return self.data.readinto(memoryview(buffer)[:self.rng.choice([1, 5, 40, 100_000])])

        for seed in range(300):
            rng = random.Random(seed)
            sent = [(rng.randrange(9), number, rng.randbytes(rng.choice([0, 3, 30, 20_000]))) for number in range(rng.randrange(20))]
            data = b"".join(worker.HEADER.pack(kind, number, len(payload)) + payload for kind, number, payload in sent)
            unfinished = (worker.HEADER.pack(1, 1, 8) + b"1234567")[:rng.randrange(16)]
            channel = worker.Channel.__new__(worker.Channel)
            channel._incoming = io.BufferedReader(Pieces(data + unfinished, rng))
            assert [message for burst in channel.bursts() for message in burst] == sent, seed
        print("same")
        """;

    [NumPyFact]
    public async Task A_worker_reads_every_whole_message_however_the_pipe_splits_it() => (await NumPy.RunAsync(Script)).ShouldBe("same");

    [Fact]
    public void A_node_reads_messages_of_any_size_into_buffers_that_the_collector_never_moves()
    {
        int[] lengths = [0, 70_000, 3, 3_000_000, 65_530, 5, 2_000_000, 200_000, 1];
        using var pipe = new RecordingStream();
        foreach (var length in lengths) pipe.Write([(byte)WorkerReply.Result, .. new byte[8], .. BitConverter.GetBytes(length), .. new byte[length]]);
        pipe.Position = 0;
        List<int> read = [];

        WorkerMessages.Read(pipe, messages => read.AddRange(messages.Select(message => message.Payload.Length)));

        read.ShouldBe(lengths);
        // An ordinary array of the first buffer's size would start in generation 0.
        pipe.Generations.ShouldAllBe(generation => generation == GC.MaxGeneration);
        pipe.LastLength.ShouldBeLessThan(1_000_000);
    }

    private sealed class RecordingStream : MemoryStream
    {
        public List<int> Generations { get; } = [];

        public int LastLength { get; private set; }

        public override int Read(byte[] buffer, int offset, int count)
        {
            Generations.Add(GC.GetGeneration(buffer));
            LastLength = buffer.Length;
            return base.Read(buffer, offset, count);
        }
    }
}
