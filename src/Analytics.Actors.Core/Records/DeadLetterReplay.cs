using System.Globalization;
using System.Text.Json;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records.Changes;
using Analytics.Actors.Core.Records.Timestamps;

namespace Analytics.Actors.Core.Records;

/// <summary>Decides whether a dead letter can be replayed. An operator can only inspect or discard the other dead letters.</summary>
internal static class DeadLetterReplay
{
    /// <summary>Returns null if the dead letter can be replayed. Otherwise returns the reason and what to do instead.</summary>
    public static string? FindObstacle(DeadLetter deadLetter, PipelineConfiguration pipeline)
    {
        if (deadLetter.Reason.Code == DeadLetter.HandlerFailed) return FindHandlerObstacle(deadLetter, pipeline);
        if (deadLetter.Reason.Code == DeadLetter.PayloadRefused) return null;
        if (deadLetter.Reason.Code is DeadLetter.DeleteFailed or UnavailableValues.Code && deadLetter.Form != RejectedForm.Record)
            return "The dead letter contains a row, but not its change event. Follow the remedy in its detail.";
        if (deadLetter.Form == RejectedForm.Internal || deadLetter.Reason.Code == "bad-replay")
            return $"A dead letter with reason \"{deadLetter.Reason.Code}\" contains no source record. {Purpose(deadLetter.Reason.Code)}";
        if (deadLetter.Reason.Code == RecordTimestamp.NoneCode)
            return "The record has no timestamp and would be rejected again. Resend it from the producer with a timestamp in milliseconds.";
        if (deadLetter.Form == RejectedForm.Element)
            return "The dead letter contains one element of a list whose other elements were applied. Replaying it would replace those elements. "
                + "Resend the whole list from the producer.";
        if (deadLetter.Reason.Code == "too-large")
            return "The dead letter covers all items of a station but contains only the first. "
                + "Resend the items from the producer in several records, or increase maxRecordBytes.";
        if (deadLetter.IsTruncated && pipeline.IsItemTopic(deadLetter.Source.Topic))
            return $"The dead letter contains only a part of an item of {deadLetter.Source.Topic}. The module must send the item again.";
        if (deadLetter.IsTruncated)
            return string.Create(CultureInfo.InvariantCulture,
                $"The dead letter contains only {deadLetter.Bytes.Length} of the record's {deadLetter.Length} bytes. Resend the record from the producer "
                + $"({deadLetter.Source} offset {deadLetter.Offset}).");
        if ((pipeline.FindWindow(deadLetter.Source.Topic) ?? pipeline.FindKafkaTopic(deadLetter.Source.Topic)) is not { } topic)
            return $"Topic {deadLetter.Source.Topic} is not declared in the pipeline. Declare the topic first.";
        if (deadLetter.Form is RejectedForm.Item or RejectedForm.Items && topic is { Mode: UpdateMode.Replace, Shape: not ShapeKind.Grid, View: null })
            return $"Each record of {topic.Name} replaces the station's window, so this single item would replace the whole window. "
                + (pipeline.IsItemTopic(topic.Name) ? "The module must send the items again." : "Resend the record from the producer.");
        return null;
    }

    private static string? FindHandlerObstacle(DeadLetter deadLetter, PipelineConfiguration pipeline)
    {
        // A list of dead letters has no bytes. The replay reads them and checks again.
        if (deadLetter.IsTruncated) return null;
        var name = JsonElement.Parse(deadLetter.Bytes.Span, UploadJson.Options).GetProperty("module").GetString()!;
        return pipeline.Modules.GetValueOrDefault(name) is { Enabled: true } ? null
            : $"Module {name} is disabled or is not declared in the pipeline. Enable the module first.";
    }

    private static string Purpose(string code) => code switch
    {
        "late-answer" => "It contains a module result that arrived after its batch had closed.",
        DeadLetter.CallFailed => "An earlier release wrote it for a failed module call, without the input. Use analytics recompute --deployed.",
        DeadLetter.UploadTooLarge =>
            "It contains a result that exceeds maxRecordBytes or the max.message.bytes of its topic. "
            + "Return a smaller result or raise the topic's limit, and use analytics recompute --deployed.",
        DeadLetter.BadRow => "It contains a result that does not fit its columns. Correct the module or the columns, and use analytics recompute --deployed.",
        "bad-envelope" or "bad-replay" =>
            "It contains a record of an internal topic that was written by another application or for another store.",
        _ => "It is informational only.",
    };
}
