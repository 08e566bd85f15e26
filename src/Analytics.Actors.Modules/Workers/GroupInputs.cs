using System.Buffers;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records.Binary;
using Analytics.Actors.Core.Records.Json;

namespace Analytics.Actors.Modules.Workers;

/// <summary>Encodes the inputs of a vectorized call for a worker process. analytics_actors/group_inputs.py decodes them.</summary>
internal static class GroupInputs
{
    /// <summary>Writes the inputs as one list, in their order.</summary>
    public static void Write(IReadOnlyList<ModuleInput> inputs, ArrayFields? arrays, IBufferWriter<byte> to)
    {
        if (arrays is not null)
        {
            ArrayInput.Write(inputs, arrays, to);
            return;
        }

        using PooledBuffer json = new(), pickle = new();
        json.Add("["u8);
        for (var index = 0; index < inputs.Count; index++) inputs[index].WriteTo(json.Separate(index));
        json.Add("]"u8);
        to.Write(Pickle.TryWrite(json.Written, pickle) ? pickle.Written : json.Written);
    }
}
