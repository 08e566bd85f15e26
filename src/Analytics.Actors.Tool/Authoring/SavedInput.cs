using System.Text.Json;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records.Binary;
using Analytics.Actors.Core.Records.Json;
using Analytics.Actors.Modules.Workers;

namespace Analytics.Actors.Tool.Authoring;

/// <summary>Writes the file of <c>modules try --save-input</c>. The format must match analytics_actors/saved_input.py.</summary>
internal static class SavedInput
{
    public static void Write(string path, ModuleConfiguration module, ModuleInput input)
    {
        using var json = new PooledBuffer();
        json.Add("{\"module\":"u8).AddString(module.Name).Add(",\"station\":"u8).AddString(input.Station);
        if (module.Arrays is { } arrays) json.Add(",\"arrays\":"u8).Add(ArrayInput.Describe(input, arrays));
        if (!input.State.IsEmpty) json.Add(",\"state\":"u8).Add(input.State.Span);
        var cause = new { time = input.Cause.TimeMs, topic = input.Cause.Topic, timer = input.Cause.Timer };
        json.Add(",\"call\":"u8).Add(JsonSerializer.SerializeToUtf8Bytes(cause));
        input.WriteTo(json.Add(",\"input\":"u8));
        File.WriteAllBytes(path, json.Add("}\n"u8).Written);
    }
}
