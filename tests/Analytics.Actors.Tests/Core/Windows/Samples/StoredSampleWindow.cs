using System.Text;
using System.Text.Json.Nodes;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Windows;
using Analytics.Actors.Core.Windows.Samples;
using Analytics.Actors.Core.Windows.Shaping;
using Analytics.Actors.Tests.Core.Pipeline;

namespace Analytics.Actors.Tests.Core.Windows.Samples;

/// <summary>One sampled window with its checkpointed rows, without a station around it.</summary>
internal sealed class StoredSampleWindow
{
    private PipelineConfiguration pipeline;

    public StoredSampleWindow(string pipelineText)
    {
        pipeline = PipelineFiles.Valid(pipelineText);
        Window = (SampleWindow)TopicWindows.Create(pipeline.Topics["T"], pipeline.TimeZone);
    }

    public SampleWindow Window { get; private set; }

    public SortedDictionary<int, byte[]> Rows { get; } = [];

    public JsonNode Grid => JsonNode.Parse(Window.Shape()!.ToJsonObject())!;

    /// <summary>A pipeline with the grid "T" and the module "m". Items have the fields "t" and "gun".</summary>
    public static string PipelineOf(string series, string options = "", string period = "1h", int window = 3, string zone = "Z") => $$"""
        { "timeZone": "{{zone}}", "modules": { "m": { "topics": ["T"] } }, "topics": { "T": {
          "envelope": ["object", "list"], "time": "t", "period": "{{period}}", "window": {{window}}, {{options}}{{(options.Length > 0 ? "," : "")}}
          "shape": { "kind": "grid", "times": "times", "keys": "gun", "keysName": "guns", "series": [{{series}}] } } } }
        """;

    /// <summary>Applies the items of one record, which must all be accepted.</summary>
    public void Apply(long recordMs, params string[] items) =>
        Window.Apply(Array.ConvertAll(items, item => new ReadOnlyMemory<byte>(Encoding.UTF8.GetBytes(item))), recordMs, recordMs).Rejected.ShouldBeEmpty();

    /// <summary>Returns the number of bytes written.</summary>
    public int Checkpoint()
    {
        var bytes = 0;
        foreach (var (number, state) in Window.TakeChangedRows())
        {
            if (state is null) Rows.Remove(number);
            else Rows[number] = [.. state];
            bytes += state?.Length ?? 0;
        }

        return bytes;
    }

    /// <summary>Checkpoints the window, and loads it with another pipeline.</summary>
    public void Reconfigure(string pipelineText)
    {
        Checkpoint();
        pipeline = PipelineFiles.Valid(pipelineText);
        Load();
    }

    /// <summary>Replaces the window with the one in <see cref="Rows"/>.</summary>
    public void Load() => Window = (SampleWindow)TopicWindows.Load(pipeline.Topics["T"], pipeline.TimeZone, Rows[0], number => Rows.GetValueOrDefault(number));
}
