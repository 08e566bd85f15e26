using System.Buffers;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Records.Binary;

namespace Analytics.Actors.Modules.Workers;

/// <summary>Writes a module input as the pickle of its JSON form, field by field.</summary>
internal static class InputPickle
{
    // Consecutive inputs usually share their data quality. Its pickle can be longer than the rest of the input.
    [ThreadStatic]
    private static (DataQuality Quality, byte[] Pickle) last;

    /// <summary>Writes the pickle, or the JSON if the input has a value that Python must interpret itself.</summary>
    public static void Write(ModuleInput input, IBufferWriter<byte> to)
    {
        using PooledBuffer json = new(), pickle = new();
        if (TryWrite(input, json, pickle)) to.Write(pickle.Written);
        else input.WriteTo(to);
    }

    /// <summary>Appends the fields <c>_window</c> and <c>_data_quality</c>.</summary>
    /// <param name="json">A temporary buffer.</param>
    private static bool TryAppendMetadata(ModuleInput input, PooledBuffer json, PooledBuffer pickle)
    {
        if (input.Span is { } span)
        {
            Pickle.AppendText("_window", pickle);
            json.Clear();
            ModuleInput.Write(span, json);
            if (!Pickle.TryAppend(json.Written, pickle)) return false;
        }

        if (ReferenceEquals(input.Quality, last.Quality))
        {
            pickle.Add(last.Pickle);
            return true;
        }

        var start = pickle.Written.Length;
        Pickle.AppendText("_data_quality", pickle);
        json.Clear();
        input.WriteQuality(json);
        if (!Pickle.TryAppend(json.Written, pickle)) return false;
        last = (input.Quality, pickle.Written[start..].ToArray());
        return true;
    }

    private static bool TryWrite(ModuleInput input, PooledBuffer json, PooledBuffer pickle)
    {
        Pickle.AppendText("stationId", pickle.Add(Pickle.Start).Add(Pickle.StartObject));
        Pickle.AppendText(input.Station, pickle);
        foreach (var field in input.EncodedFields)
        {
            Pickle.AppendText(field.Name, pickle);
            json.Clear();
            input.Fragments[field.Owner].Fragment!.WriteJson(field.Name, json);
            if (!Pickle.TryAppend(json.Written, pickle)) return false;
        }

        if (!TryAppendMetadata(input, json, pickle)) return false;
        pickle.Add(Pickle.EndObject).Add(Pickle.End);
        return true;
    }
}
