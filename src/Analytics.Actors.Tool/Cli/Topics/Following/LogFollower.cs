using System.Diagnostics;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Node.Tracing;
using Analytics.Actors.Tool.RecordFiles;
using Analytics.Actors.Tool.RecordFiles.Logs;
using Analytics.Actors.Tool.RecordFiles.Logs.Following;
using Analytics.Actors.Tool.Topics;

namespace Analytics.Actors.Tool.Cli.Topics.Following;

/// <summary>Yields the records of a growing file until the command is interrupted, and stores a position after each confirmed block.</summary>
internal sealed class LogFollower(KafkaTarget target, SendRequest request, FileSettings settings, SendSession session, string topic)
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(200), CheckInterval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan SilentWait = TimeSpan.FromSeconds(30);

    private readonly List<TopicConfiguration> views =
        target.Pipeline.Sources.GetValueOrDefault(topic)?.Readers.Where(reader => reader.Views.Count > 0).ToList() ?? [];

    private bool? isLog;

    /// <summary>The oldest rotated file to send at the first start, or null.</summary>
    public string? BeginWith { get; init; }

    private bool MayBeLog => request.Form == RecordedForm.ByForm && (views.Count > 0 || target.Pipeline.FindKafkaTopic(topic) is null);

    /// <param name="isWarmStart">True to send the lines as history until the first run has caught up.</param>
    public IEnumerable<RecordedLine> Records(string positionFile, bool isWarmStart)
    {
        using var sent = new SentLog(target, session.PartitionsOf(topic), positionFile, session.Announce);
        while (true)
        {
            var saved = sent.Resume(settings.Cancellation);
            using var file = new FollowedFile(request.File, saved, MayBeLog, settings.Error, BeginWith);
            var earlier = file.ReadBefore();
            session.Announce($"Following {request.File} from {Describe(file)}. The position is stored in {positionFile}. Press Ctrl-C to stop.");
            var isHistory = isWarmStart && saved is not { IsHistory: false };
            sent.Begin(file.Position with { IsHistory = isHistory });
            if (sent is { IsEmbedded: true, HasReader: false })
            {
                session.Announce($"Warning: No node is known to read {topic}. The embedded broker keeps only 5 MB per partition, and a new node "
                    + "skips earlier records unless \"start\" is \"earliest\".");
            }

            foreach (var record in RecordsUntilLoss(file, earlier, sent, isHistory)) yield return record;
        }
    }

    private string Describe(FollowedFile file)
    {
        var line = FormattableString.Invariant($"line {file.Position.Line:N0}");
        var isInNamedFile = file.Position.Offset == 0 || file.Current?.Name == Path.GetFullPath(request.File);
        return isInNamedFile ? line : $"{line} of {file.Current?.Name ?? "a file that is gone"}";
    }

    /// <param name="earlier">The lines in front of the position, or null.</param>
    private IEnumerable<RecordedLine> RecordsUntilLoss(FollowedFile file, LineBlock? earlier, SentLog sent, bool isHistory)
    {
        var converter = new FrameConverter(target.Pipeline, topic, settings) { IsFollowing = true, AreOptionsProven = file.Position.Offset > 0 };
        var log = new FollowedLog(request.File, converter, settings, TimeProvider.System);
        if (earlier is { Lines.Count: > 0 } && HasFrames(file)) log.Recall(earlier, file.ReadEarlierFiles());
        var hasCaughtUp = false;
        var sinceCheck = Stopwatch.StartNew();
        while (AwaitNodes(sent))
        {
            if (file.Read() is { } block)
            {
                session.IsWarm = request.IsWarm || isHistory;
                var records = Convert(file, log, block, out var unfinishedLine);
                foreach (var record in records) yield return record;
                var bytes = session.Confirm(settings.Cancellation);
                if (!sent.IsIntact(settings.Cancellation)) yield break;
                file.Advance(block, unfinishedLine);
                sent.Store(file.Position with { IsHistory = isHistory }, bytes);
            }
            else if (!hasCaughtUp && !log.IsHolding)
            {
                hasCaughtUp = true;
                isHistory = false;
                sent.Store(file.Position with { IsHistory = false }, 0);
                session.Announce($"All lines of {request.File} were sent. Waiting for new lines.");
            }
            else
            {
                Pause();
                if (log.IsHoldOver) file.Rewind();
                if (sinceCheck.Elapsed < CheckInterval) continue;
                if (!sent.IsIntact(settings.Cancellation)) yield break;
                sinceCheck.Restart();
            }
        }
    }

    // Returns false if the topic has lost records meanwhile.
    private bool AwaitNodes(SentLog sent)
    {
        for (var waited = TimeSpan.Zero; sent.IsFull; waited += PollInterval)
        {
            if (waited == SilentWait) session.Announce($"Waiting for the node to read {topic}. See \"analytics cluster status\".");
            Pause();
            if (!sent.IsIntact(settings.Cancellation)) return false;
        }

        return true;
    }

    private void Pause()
    {
        settings.Cancellation.WaitHandle.WaitOne(PollInterval);
        settings.Cancellation.ThrowIfCancellationRequested();
    }

    private List<RecordedLine> Convert(FollowedFile file, FollowedLog log, LineBlock block, out long? unfinishedLine)
    {
        unfinishedLine = null;
        if (block.Lines.Count == 0) return [];
        return HasFrames(file) ? log.Read(block, out unfinishedLine) : block.Lines.ConvertAll(line => new RecordedLine(line.Line, topic, line.Bytes));
    }

    // The first file with lines decides.
    private bool HasFrames(FollowedFile file)
    {
        if (isLog is null)
        {
            isLog = MayBeLog && IsLog(file.Current!);
            if (isLog == false) settings.Error.WriteLine("Each line is sent as one record, with the current time.");
        }

        return isLog.Value && request.Key is not null ? throw request.KeyOfLog() : isLog.Value;
    }

    private bool IsLog(InputFile file)
    {
        if (settings.NamesChargers || views.Exists(reader => reader.Entries is not null)) return true;
        // Views that read no text can use only the frames of a text file, although it may have none so far.
        var needsFrames = views.Count > 0 && !views.Exists(reader => reader.ReadsText);
        return (needsFrames && file.IsPlainText()) || file.Format() == FileFormat.OcppLog;
    }
}
