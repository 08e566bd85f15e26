using Analytics.Actors.Charging.Logs;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Tracing;
using Analytics.Actors.Tool.RecordFiles.Logs.Chargers;
using static System.FormattableString;

namespace Analytics.Actors.Tool.RecordFiles.Logs;

/// <summary>
/// Converts the frames of logs to records of one topic, and reports what it assumes. It never merges chargers without a warning.
/// </summary>
internal sealed class FrameConverter
{
    private readonly FileSettings settings;
    private readonly FrameForms forms;
    private readonly SerialNumbers serials;
    private FrameForm form;

    // With --charger, the first id that a log names.
    private string? replaced;

    public FrameConverter(PipelineConfiguration pipeline, string topic, FileSettings settings)
    {
        this.settings = settings;
        Topic = topic;
        Notes = new LogNotes(settings.Error);
        forms = new FrameForms(pipeline, topic);
        serials = new SerialNumbers(Notes);
        var protocol = pipeline.Sources.GetValueOrDefault(topic)?.Readers.FirstOrDefault(reader => reader.Views.Count > 0);
        DeclaredPattern = (protocol?.Entries as OcppLogFormat)?.Pattern;
        UsualZone = protocol?.TimeZone ?? pipeline.TimeZone;
    }

    public string Topic { get; }

    public LogNotes Notes { get; }

    /// <summary>True if no entry may end the conversion, because it would stop a followed log at every restart.</summary>
    public bool IsFollowing { get; init; }

    /// <summary>True once the options have fitted some frames of a followed log. A later contradiction is only a warning.</summary>
    public bool AreOptionsProven { get; set; }

    public ChargerPattern? DeclaredPattern { get; }

    public LocalClock UsualZone { get; }

    /// <summary>True if a log has the charger id 0, which the views accept only with <c>allowZeroId</c>.</summary>
    public bool HasZeroId { get; private set; }

    // A transform that reads the entries finds the charger itself.
    private bool NeedsChargers => form is FrameForm.Frame or FrameForm.Marked;

    /// <summary>Chooses the form of the records. It reads the frames only if the views have a transform.</summary>
    public void ChooseForm(SurveyedLog log, IEnumerable<LoggedFrame> frames)
    {
        if (!forms.HasTransform) return;
        foreach (var frame in frames) forms.Observe(frame with { Charger = settings.Charger ?? log.IdOf(frame) ?? "" });
        form = forms.Choose();
    }

    /// <summary>Prints how the times and the chargers of a log are read.</summary>
    public void Describe(SurveyedLog log)
    {
        var name = log.Name;
        if (!AreOptionsProven && settings.ChargerPattern is { } pattern && log.Chargers.Rule is { Ids: [] })
            throw new BadArgumentsException($"--charger-pattern {pattern.Text} finds no charger id in {name}. {log.DescribeFirstEntry()}");
        if (form == FrameForm.Marked)
            Notes.Add(name, $"the transform of the OCPP views of {Topic} reads another format, so the frames bypass it.");
        if (NeedsChargers) DescribeChargers(log);
        if (!log.Clock.HasTimes) Notes.Add(name, $"the frames have no usable log time, so the chargers' clocks cannot be checked.");
        else Notes.DescribeTimes(name, log.Clock, log.Zone);
    }

    /// <summary>Returns the records of frames in the order of time. A frame without a charger id is left out with a warning.</summary>
    /// <exception cref="BadArgumentsException">Several chargers would become one, or a pattern matches nothing.</exception>
    public IEnumerable<(RecordedLine Record, LoggedFrame Frame)> Convert(
        SurveyedLog log, IEnumerable<(LoggedFrame Frame, long? TimeMs)> frames)
    {
        var unnamed = (Count: 0L, Line: 0L);
        foreach (var (logged, timeMs) in frames)
        {
            var frame = logged with { Charger = ChargerOf(log, logged) ?? "" };
            if (!HasValidId(log, frame)) continue;
            // An empty cell of a table becomes a dead letter, because its row is no repetition of another one.
            if (NeedsChargers && frame.Charger.Length == 0 && log.Chargers.Rule is { Origin: not null })
            {
                unnamed = (unnamed.Count + 1, unnamed.Count == 0 ? frame.Line : unnamed.Line);
                continue;
            }

            var isGuessed = settings.Charger is null && log.Chargers.Rule?.IsCertain != true;
            // A log that names several chargers has no need for this check, and a replaced device keeps its id there.
            if (NeedsChargers && (isGuessed || settings.Charger is not null || log.Chargers.Rule!.Ids.Count == 1))
                serials.Check(log.Name, frame, isGuessed && !IsFollowing, isGuessed && log.Chargers.Rule is null);
            HasZeroId |= frame.Charger == "0";
            yield return (forms.ToRecord(frame, form, timeMs), frame);
        }

        if (log.OpenCalls.HasGuessed)
        {
            Notes.Warn(log.Name, "uncertain-chargers",
                "results name no charger, and several chargers used one message id at once. The first result went to the first call.");
        }

        if (unnamed.Count == 0) yield break;
        Notes.Warn(log.Name, "no-charger-id", Invariant(
            $"frames whose entries name no charger were skipped: {unnamed.Count:N0}, first in line {unnamed.Line}. To read them, pass --charger-pattern."));
    }

    private bool HasValidId(SurveyedLog log, in LoggedFrame frame)
    {
        if (!frame.Charger.Contains('\uFFFD', StringComparison.Ordinal)) return true;
        if (!IsFollowing)
        {
            throw new BadArgumentsException(
                $"{log.Name}:{frame.Line}: the charger id is not UTF-8. Pass the file's --encoding, such as gbk or windows-1252.");
        }

        Notes.Warn(log.Name, "no-charger-id",
            $"the charger id \"{frame.Charger}\" in line {frame.Line} is not UTF-8, so all its frames are skipped. Let the backend log in UTF-8.",
            frame.Charger);
        return false;
    }

    private string? ChargerOf(SurveyedLog log, in LoggedFrame frame)
    {
        var id = log.IdOf(frame);
        if (settings.Charger is not { } given) return id;
        if (id is null || log.Chargers.Rule is not { } rule || (replaced ??= id) == id) return given;
        if (rule.IsCertain && !AreOptionsProven)
        {
            throw new BadArgumentsException(
                $"{log.Name}:{frame.Line}: --charger {given} would merge the chargers \"{replaced}\" and \"{id}\". "
                + "Remove the option. To read only one charger, pass a --charger-pattern that matches only its id.");
        }

        Notes.Warn(log.Name, "merged-chargers",
            $"the log seems to name several chargers, such as \"{replaced}\". --charger makes them one.");
        return given;
    }

    private void DescribeChargers(SurveyedLog log)
    {
        if (settings.Charger is { } given)
        {
            Notes.Add(log.Name, $"all frames belong to the charger {given}, as --charger specifies.");
            return;
        }

        if (log.Chargers.Rule is not { } rule)
            Notes.Add(log.Name,
                $"the log names no charger, so all its frames belong to one charger, {log.DefaultCharger}. Pass --charger to rename it.");
        else if (rule is { Origin: not null, Ids: [var first, ..] })
            Notes.Add(log.Name,
                $"the charger id is {rule.Origin}, such as {first}.{(rule.IsCertain ? "" : " If that is wrong, pass --charger-pattern.")}");
        if (log.Chargers.Doubt is { } doubt) Notes.Warn(log.Name, "uncertain-chargers", doubt);
    }
}
