using System.Buffers;
using System.Buffers.Binary;
using System.Runtime.InteropServices;
using System.Text;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;

namespace Analytics.Actors.Modules.Workers;

/// <summary>The type of a message from a node to a worker. The values must match analytics_actors/protocol.py.</summary>
internal enum WorkerRequest : byte { Define, Call, Cancel, Recall, TracedCall }

/// <summary>The type of a message from a worker to its node.</summary>
internal enum WorkerReply : byte { Ready, Failed, Result, Nothing, Error, Returned, Forked, Loss, CleanupFailed }

/// <summary>One message to a worker, with the payload for its type.</summary>
/// <param name="TraceParent">The trace context, which precedes the input of a traced call.</param>
/// <param name="Inputs">The inputs of a vectorized call, instead of <paramref name="Input"/>.</param>
internal readonly record struct WorkerTask(
    WorkerRequest Kind, uint Number = 0, ModuleInput? Input = null, byte[]? Definition = null, string? TraceParent = null,
    IReadOnlyList<ModuleInput>? Inputs = null)
{
    /// <summary>True if the worker's module takes the context of its call.</summary>
    public bool WithCause { get; init; }
}

/// <summary>One message from a worker.</summary>
/// <param name="Number">The number of the call, or 0 if the message does not concern a call.</param>
/// <param name="Ran">The call's duration. The worker reports it because calls whose outcomes arrive together finished at different times.</param>
internal readonly record struct WorkerMessage(WorkerReply Kind, uint Number, byte[] Payload, TimeSpan Ran = default)
{
    /// <summary>The module's new private state. Empty if the call did not change it.</summary>
    public ReadOnlyMemory<byte> State { get; init; }

    /// <inheritdoc cref="CallOutcome.Effects"/>
    public CallEffects? Effects { get; init; }

    /// <summary>Returns what the module returned. The payload of <see cref="WorkerReply.Nothing"/> is the module's reason, and may be empty.</summary>
    public ModuleResult ToResult()
    {
        var hasReason = Kind == WorkerReply.Nothing && Payload.Length > 0;
        var result = hasReason ? ModuleResult.NoResult(Encoding.UTF8.GetString(Payload)) : ModuleResult.FromJson(Payload);
        return result.WithState(State) with { Effects = Effects };
    }
}

/// <summary>
/// Encodes and decodes the messages on a worker's pipes. The header has the message type (1 byte), the call number, the call's duration in
/// microseconds (only in messages from a worker) and the payload length. Each number is 4 bytes, little-endian. If the type has the flag
/// <see cref="HasState"/>, the payload begins with the length and the bytes of the private state. With <see cref="HasEffects"/>, the length and
/// the JSON of <see cref="CallEffects"/> precede that.
/// </summary>
internal static class WorkerMessages
{
    private const int ReadBytes = 65_536, KeptReadBytesMax = 1_048_576;
    private const int HeaderBytes = 9;
    private const int ReplyHeaderBytes = 13;
    private const byte HasState = 0x80, HasEffects = 0x40, Flags = HasState | HasEffects;

    // The configurable record size limit restricts results. This limit only distinguishes a corrupt stream from a long message.
    private const int PayloadMax = 1_100_000_000;

    /// <summary>Appends a message to the buffer.</summary>
    /// <param name="arrays">Set if the module receives NumPy arrays.</param>
    public static void Write(ArrayBufferWriter<byte> buffer, in WorkerTask task, ArrayFields? arrays = null)
    {
        var begin = buffer.WrittenCount;
        buffer.GetSpan(HeaderBytes)[..HeaderBytes].Clear();
        buffer.Advance(HeaderBytes);
        var state = task.Inputs is not null ? GroupMessages.StatesOf(task.Inputs, task.WithCause)
            : task.Input is null ? default : StateOf(task.Input, task.WithCause);
        if (!state.IsEmpty)
        {
            BinaryPrimitives.WriteInt32LittleEndian(buffer.GetSpan(sizeof(int)), state.Length);
            buffer.Advance(sizeof(int));
            buffer.Write(state);
        }

        if (task.Definition is { } definition) buffer.Write(definition);
        if (task.TraceParent is { } trace) Encoding.ASCII.GetBytes(trace, buffer);
        if (task.Input is { } input) Write(input, arrays, buffer);
        if (task.Inputs is { } inputs) GroupInputs.Write(inputs, arrays, buffer);
        // The payload length is known only after the payload has been written.
        var header = MemoryMarshal.AsMemory(buffer.WrittenMemory).Span[begin..];
        header[0] = (byte)((byte)task.Kind | (state.IsEmpty ? 0 : HasState));
        BinaryPrimitives.WriteUInt32LittleEndian(header[1..], task.Number);
        BinaryPrimitives.WriteInt32LittleEndian(header[5..], buffer.WrittenCount - begin - HeaderBytes);
    }

    /// <summary>Returns the private state. The cause precedes it as one line of JSON.</summary>
    public static ReadOnlySpan<byte> StateOf(ModuleInput input, bool withCause)
    {
        if (!withCause) return input.State.Span;
        var cause = input.Cause;
        var line = ResultWriter.Write(json =>
        {
            json.WriteNumber("time", cause.TimeMs);
            json.WriteNumber("lag", cause.LagMs);
            json.WriteString("topic", cause.Topic);
            json.WriteString("timer", cause.Timer);
        });
        return (byte[])[.. line, (byte)'\n', .. input.State.Span];
    }

    private static void Write(ModuleInput input, ArrayFields? arrays, ArrayBufferWriter<byte> to)
    {
        if (arrays is not null) ArrayInput.Write(input, arrays, to);
        else InputPickle.Write(input, to);
    }

    /// <summary>Reads messages until the stream ends. Messages that arrive together are passed on together, so that they share one lock.</summary>
    /// <param name="take">Receives the messages. It must not keep the list, which is reused.</param>
    public static void Read(Stream stream, Action<List<WorkerMessage>> take)
    {
        var buffer = NewReadBuffer(ReadBytes);
        var (begin, end) = (0, 0);
        List<WorkerMessage> messages = [];
        while (true)
        {
            var read = stream.Read(buffer, end, buffer.Length - end);
            if (read <= 0) return;
            end += read;
            var needed = ReplyHeaderBytes;
            while (end - begin >= ReplyHeaderBytes)
            {
                var header = buffer.AsSpan(begin);
                var length = BinaryPrimitives.ReadUInt32LittleEndian(header[9..]);
                if ((header[0] & ~Flags) > (byte)WorkerReply.CleanupFailed || length > PayloadMax) throw Invalid();
                needed = ReplyHeaderBytes + (int)length;
                if (end - begin < needed) break;
                messages.Add(Decode(header[..needed]));
                begin += needed;
                needed = ReplyHeaderBytes;
            }

            if (messages.Count > 0) take(messages);
            messages.Clear();
            var rest = end - begin;
            var target = buffer;
            if (needed > buffer.Length) target = NewReadBuffer(Math.Max(needed, 2 * Math.Min(buffer.Length, PayloadMax / 2)));
            // One large result must not keep its buffer allocated forever.
            else if (buffer.Length > KeptReadBytesMax && needed <= ReadBytes) target = NewReadBuffer(ReadBytes);
            buffer.AsSpan(begin, rest).CopyTo(target);
            buffer = target;
            (begin, end) = (0, rest);
        }
    }

    // A waiting read pins its buffer. In another heap, the collector could not return the free space below it, which can be 30 MB per worker.
    private static byte[] NewReadBuffer(int length) => GC.AllocateUninitializedArray<byte>(length, pinned: true);

    /// <summary>Encodes a message from a worker.</summary>
    /// <param name="isEntry">True for a station's entry in the reply of a vectorized call, which has no number and no duration.</param>
    public static byte[] Encode(in WorkerMessage message, bool isEntry)
    {
        byte[] call = isEntry ? [] : [.. Bytes(message.Number), .. Bytes((uint)Math.Min(uint.MaxValue, message.Ran.TotalMicroseconds))];
        byte[] state = message.State.IsEmpty ? [] : [.. Bytes((uint)message.State.Length), .. message.State.Span];
        byte[] effects = message.Effects?.ToJson() is { } json ? [.. Bytes((uint)json.Length), .. json] : [];
        var kind = (byte)((byte)message.Kind | (state.Length == 0 ? 0 : HasState) | (effects.Length == 0 ? 0 : HasEffects));
        return [kind, .. call, .. Bytes((uint)(effects.Length + state.Length + message.Payload.Length)), .. effects, .. state, .. message.Payload];

        static byte[] Bytes(uint number) => [(byte)number, (byte)(number >> 8), (byte)(number >> 16), (byte)(number >> 24)];
    }

    /// <summary>Decodes a message type and its payload. Returns null if the payload is malformed.</summary>
    public static WorkerMessage? Decode(byte kind, ReadOnlySpan<byte> payload)
    {
        CallEffects? effects = null;
        if ((kind & HasEffects) != 0)
        {
            effects = TryTakePart(ref payload, out var json) ? CallEffects.Parse(json) : null;
            if (effects is null) return null;
        }
        ReadOnlySpan<byte> state = default;
        if ((kind & HasState) != 0 && !TryTakePart(ref payload, out state)) return null;
        var reply = (WorkerReply)(kind & ~Flags);
        var content = reply == WorkerReply.Result && ArrayResult.HasArrays(payload) ? ArrayResult.ToJson(payload) : payload.ToArray();
        return content is null ? null : new WorkerMessage(reply, 0, content) { State = state.ToArray(), Effects = effects };
    }

    private static bool TryTakePart(scoped ref ReadOnlySpan<byte> payload, out ReadOnlySpan<byte> part)
    {
        part = default;
        if (!BinaryPrimitives.TryReadInt32LittleEndian(payload, out var length) || length < 0 || length > payload.Length - sizeof(int)) return false;
        part = payload.Slice(sizeof(int), length);
        payload = payload[(sizeof(int) + length)..];
        return true;
    }

    private static WorkerMessage Decode(ReadOnlySpan<byte> message) => (Decode(message[0], message[ReplyHeaderBytes..]) ?? throw Invalid()) with
    {
        Number = BinaryPrimitives.ReadUInt32LittleEndian(message[1..]),
        Ran = TimeSpan.FromMicroseconds(BinaryPrimitives.ReadUInt32LittleEndian(message[5..])),
    };

    private static InvalidDataException Invalid() => new("the worker wrote an invalid message to its pipe");
}
