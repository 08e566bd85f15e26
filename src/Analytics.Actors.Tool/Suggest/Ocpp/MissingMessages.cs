using Analytics.Actors.Charging;
using Analytics.Actors.Charging.Ocpp;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Node.Tracing;

namespace Analytics.Actors.Tool.Suggest.Ocpp;

/// <summary>Checks that a view receives the messages whose absence it would take for a failure of the charger.</summary>
internal static class MissingMessages
{
    /// <summary>Returns the first frame of each action whose absence is checked.</summary>
    public static List<RecordedLine> ExamplesIn(IEnumerable<RecordedLine> frames)
    {
        List<byte[]> missing = ["\"Heartbeat\""u8.ToArray(), "\"StartTransaction\""u8.ToArray(), "\"TransactionEvent\""u8.ToArray()];
        return [.. frames.Where(frame => missing.RemoveAll(action => frame.Value.AsSpan().IndexOf(action) >= 0) > 0)];
    }

    /// <summary>Returns the advice for the user, or null if the view needs no such message or the sample has one.</summary>
    public static string? Describe(PipelineConfiguration pipeline, TopicConfiguration view, IEnumerable<RecordedLine> records)
    {
        return view.Ocpp switch
        {
            OcppView.Availability when !Has(OcppAction.Heartbeat) =>
                $"Uncertain: {view.Name} gets no heartbeats from the sample. Without heartbeats, the view needs \"offlineAfter\". "
                + "Set it above the longest silence of a working charger, such as \"24h\".",
            OcppView.Attempts when !Has(OcppAction.StartTransaction, OcppAction.StopTransaction, OcppAction.TransactionEvent) =>
                $"Uncertain: {view.Name} gets no transactions from the sample. Remove the view if the topic has none, because every attempt would fail.",
            _ => null,
        };

        bool Has(params OcppAction[] actions)
        {
            var items = new SourceItems(pipeline);
            var reader = new OcppReader();
            var frames = records.SelectMany(record => items.Of(view.SourceName, record)).Where(item => item.Reader.Views.Count > 0);
            return frames.Any(frame => reader.Read(frame.Json.Span) is null && actions.Contains(reader.Message.Action));
        }
    }
}
