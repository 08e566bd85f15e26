using Analytics.Actors.Charging.Logs;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Tool.RecordFiles.Logs.Chargers;

namespace Analytics.Actors.Tool.RecordFiles.Logs;

/// <summary>What the frames of one log show about its times and its chargers.</summary>
/// <param name="name">The file name for messages.</param>
internal sealed class SurveyedLog(string name, FileSettings settings)
{
    private ChargerSample sample = new();
    private int chosenCount, zoneEvidenceCount = -1;
    private LoggedFrame? first;

    public string Name => name;

    public LogClock Clock { get; } = new(name, settings);

    public OpenCalls OpenCalls { get; } = new();

    public ChargerChoice Chargers { get; set; } = new(null);

    /// <summary>The id of the only charger if the log names none.</summary>
    public string DefaultCharger { get; set; } = "";

    /// <summary>The time zone of the times without an offset. Null if there are none.</summary>
    public ChosenZone? Zone { get; set; }

    /// <summary>The entries of the sample that <see cref="ChooseChargers"/> has used.</summary>
    public IEnumerable<LoggedFrame> Sample => sample.Frames.Select(sampled => sampled.Frame);

    public void Observe(in LoggedFrame frame)
    {
        first ??= frame with { Entry = frame.Entry with { Frame = "[...]" } };
        Clock.Observe(frame);
        sample.Observe(frame);
    }

    /// <summary>Chooses the place of the charger id, unless the sample is unchanged.</summary>
    public void ChooseChargers(ChargerPattern? declared, bool isTable)
    {
        if (sample.Frames.Count != chosenCount) Chargers = ChargerChoice.Of(sample.Frames, settings.ChargerPattern, declared, isTable);
        chosenCount = sample.Frames.Count;
    }

    /// <summary>Replaces the sample, and leaves the evidence for the times unchanged.</summary>
    public void Resample(IEnumerable<LoggedFrame> frames)
    {
        sample = new ChargerSample();
        chosenCount = -1;
        foreach (var frame in frames) sample.Observe(frame);
    }

    /// <summary>Frees the sample of a log that has ended.</summary>
    public void ForgetSample() => sample = new ChargerSample();

    /// <summary>Chooses the time zone, unless the evidence is unchanged.</summary>
    public void ChooseZone(LocalClock usual)
    {
        if (!Clock.HasTimes || Clock.Evidence is not { } evidence || evidence.Count == zoneEvidenceCount) return;
        zoneEvidenceCount = evidence.Count;
        Zone = evidence.Choose(settings.TimeZone, usual);
    }

    public string DescribeFirstEntry() => $"The entry in line {first?.Line} is: {Terminal.Tables.Visible(first?.Entry.Text ?? "")}";

    /// <summary>Returns each frame with its time in UTC, which is null in a log without times.</summary>
    /// <param name="beforeMs">The time of the frames before the first log time.</param>
    public IEnumerable<(LoggedFrame Frame, long? TimeMs)> InUtc(IEnumerable<LoggedFrame> frames, long? beforeMs) =>
        Clock.HasTimes ? Clock.InUtc(frames, Zone?.Zone ?? LocalClock.Utc, beforeMs) : frames.Select(frame => (frame, (long?)null));

    /// <summary>Returns the id that the log gives a frame, or null if the frame has none. Pass the frames in the order of time.</summary>
    public string? IdOf(in LoggedFrame frame)
    {
        if (Chargers.Rule is not { } rule) return DefaultCharger;
        return rule.IsOnlyInCalls ? OpenCalls.ChargerOf(frame, rule.Read(frame)) : rule.Read(frame);
    }
}
