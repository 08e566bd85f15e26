using Analytics.Actors.Charging.Reliability;
using Analytics.Actors.Core.Records.Timestamps;

namespace Analytics.Actors.Node.Texts;

/// <summary>Describes a silence of an OCPP source for the log and for traces.</summary>
internal static class SilenceText
{
    public const string Reason = "source-silent";

    public static string Of(SourceSilent silent) => silent.UntilMs is { } untilMs
        ? $"All chargers of topic {silent.Topic} were silent from {RecordTimestamp.Format(silent.FromMs)} to {RecordTimestamp.Format(untilMs)}. "
            + "This time counts as unknown and not as offline."
        : $"All chargers of topic {silent.Topic} have been silent since {RecordTimestamp.Format(silent.FromMs)}. Check the backend.";
}
