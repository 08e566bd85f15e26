using System.Buffers;
using System.Buffers.Binary;
using Analytics.Actors.Core.Modules;

namespace Analytics.Actors.Modules.Workers;

/// <summary>
/// Encodes the private states and decodes the reply of a vectorized call, which uses the message types of a single call. Both have one entry per
/// station, in the order of the inputs. The format must match analytics_actors/groups.py.
/// </summary>
internal static class GroupMessages
{
    private const int EntryHeaderBytes = 5;

    /// <summary>Returns the length and the bytes of each station's state, or nothing if no station has a state.</summary>
    public static ReadOnlySpan<byte> StatesOf(IReadOnlyList<ModuleInput> inputs, bool withCause)
    {
        var bytes = inputs.Sum(input => input.State.Length);
        if (bytes == 0 && !withCause) return default;
        var states = new ArrayBufferWriter<byte>(bytes + (inputs.Count * sizeof(int)));
        foreach (var input in inputs)
        {
            var state = WorkerMessages.StateOf(input, withCause);
            BinaryPrimitives.WriteInt32LittleEndian(states.GetSpan(sizeof(int)), state.Length);
            states.Advance(sizeof(int));
            states.Write(state);
        }

        return states.WrittenSpan;
    }

    public static byte[] Join(IEnumerable<WorkerMessage> entries) => [.. entries.SelectMany(entry => WorkerMessages.Encode(entry, isEntry: true))];

    /// <summary>Splits a reply into the replies for its stations. Each entry has a message type (1 byte), a length (4 bytes) and a payload.</summary>
    /// <returns>Null if the reply is malformed.</returns>
    public static WorkerMessage[]? Split(ReadOnlySpan<byte> reply, int count)
    {
        var messages = new WorkerMessage[count];
        for (var index = 0; index < count; index++)
        {
            if (reply.Length < EntryHeaderBytes) return null;
            var length = BinaryPrimitives.ReadUInt32LittleEndian(reply[1..]);
            if (length > reply.Length - EntryHeaderBytes) return null;
            if (WorkerMessages.Decode(reply[0], reply.Slice(EntryHeaderBytes, (int)length)) is not { } message) return null;
            messages[index] = message;
            reply = reply[(EntryHeaderBytes + (int)length)..];
        }

        return reply.IsEmpty ? messages : null;
    }
}
