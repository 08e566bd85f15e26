using Analytics.Actors.Charging.Ocpp;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Tracing;

namespace Analytics.Actors.Tool.Reporting;

/// <summary>Decides what a report can show if its input does not say when the messages were received.</summary>
internal static class UntimedMessages
{
    private const string Kind = "no-timestamps", Advice = "Export the messages with the time at which the backend received each one.";

    // A backend may have sent no result for some heartbeats.
    private const double ResultShareMin = 0.9;

    /// <summary>Returns the input with a warning. It shows states only if the frames give each status and the heartbeats a time.</summary>
    /// <exception cref="BadArgumentsException">No frame has a time.</exception>
    public static ReportInput Restrict(ReportInput input)
    {
        long timed = 0, untimedStatuses = 0, heartbeats = 0, backendTimes = 0;
        foreach (var (_, message) in Read(input.Records.Pipeline, input.Records.Lines))
        {
            if (message.HasTime) timed++;
            if (message is { Action: OcppAction.StatusNotification, HasTime: false }) untimedStatuses++;
            if (message is { Action: OcppAction.Heartbeat, HasTime: false }) heartbeats++;
            if (message.HasBackendTime) backendTimes++;
        }

        if (timed == 0 && untimedStatuses + heartbeats > 0)
            throw new BadArgumentsException($"{input.Name} has no time, neither beside its messages nor in them, so it shows no uptime. {Advice}");
        if (untimedStatuses == 0 && backendTimes >= ResultShareMin * heartbeats)
        {
            input.Warnings.Add(
                Kind, () => "The records have no timestamps, so the times in the frames are used. The offline times are not reliable.");
            return input with { Records = input.Records with { Lines = AtBackendTimes(input.Records.Pipeline, input.Records.Lines) } };
        }

        input.Warnings.Add(Kind, () => "The report has no uptime and no outages, because the records have no timestamps, and "
            + $"{(untimedStatuses > 0 ? "statuses" : "heartbeats")} have no time of their own. The attempts are not reliable. {Advice}");
        return input with { ShowsStates = false };
    }

    // The result of a heartbeat or a boot has the time at which the backend received that call.
    private static IEnumerable<RecordedLine> AtBackendTimes(PipelineConfiguration pipeline, IEnumerable<RecordedLine> lines)
    {
        RecordedLine? call = null;
        foreach (var (line, message) in Read(pipeline, lines))
        {
            if (call is not null) yield return message.HasBackendTime ? call with { TimestampMs = line.TimestampMs, ClockMs = line.ClockMs } : call;
            call = message.Action is OcppAction.Heartbeat or OcppAction.BootNotification ? line : null;
            if (call is null) yield return line;
        }

        if (call is not null) yield return call;
    }

    private static IEnumerable<(RecordedLine Line, Message Message)> Read(PipelineConfiguration pipeline, IEnumerable<RecordedLine> lines)
    {
        var items = new SourceItems(pipeline);
        var reader = new OcppReader();
        return lines.Select(line => (line, MessageOf(line)));

        Message MessageOf(RecordedLine line)
        {
            if (line is not { Topic: { } topic, Value: not null } || !pipeline.Sources.ContainsKey(topic)) return default;
            if (items.Of(topic, line) is not [var item, ..] || reader.Read(item.Json.Span) is not null) return default;
            var message = reader.Message;
            var hasTime = (message.TimeMs ?? message.CurrentTimeMs) is not null || message.Readings.Count > 0;
            return new Message(message.Action, hasTime, message.CurrentTimeMs is not null);
        }
    }

    private readonly record struct Message(OcppAction? Action, bool HasTime, bool HasBackendTime);
}
