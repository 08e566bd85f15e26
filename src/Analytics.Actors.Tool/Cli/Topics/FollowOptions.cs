using System.CommandLine;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Tracing;
using Analytics.Actors.Tool.RecordFiles;
using Analytics.Actors.Tool.RecordFiles.Logs;
using Analytics.Actors.Tool.RecordFiles.Logs.Following;
using Analytics.Actors.Tool.Topics;

namespace Analytics.Actors.Tool.Cli.Topics;

/// <summary>The options with which <c>send</c> follows a growing file.</summary>
internal sealed class FollowOptions
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(200);

    public Option<bool> Follow { get; } = new("--follow")
    {
        Description = "Keep sending the lines that are appended to the file, also after a rotation. A restart resumes where it stopped.",
    };

    public Option<string?> Position { get; } = new("--position")
    {
        Description = "With --follow, the file that stores how far the log was sent. [default: a file in the user's data folder]",
        HelpName = "FILE",
    };

    /// <summary>Refuses the input and the options that cannot be followed.</summary>
    public void Check(ParseResult parse, SendRequest request, FileSettings settings)
    {
        if (!parse.GetValue(Follow))
        {
            if (parse.GetValue(Position) is not null)
                throw new BadArgumentsException("--position applies only to --follow. Add that option.");
            return;
        }

        if (!File.Exists(request.File))
            throw new BadArgumentsException($"--follow {request.Name}: Specify one file. Its rotated files are found by their names.");
        if (request.Form is RecordedForm.Values or RecordedForm.Records || settings.Encoding is not null)
            throw new BadArgumentsException("--follow reads lines in UTF-8. Remove --encoding and --as, or pass --as lines.");
        using var file = InputFile.Open(request.File, null);
        if (!file.CanGrowByLines())
        {
            throw new BadArgumentsException(
                $"--follow {request.File}: The file is a table, compressed, or not in UTF-8. Send it without --follow.");
        }
    }

    /// <summary>
    /// Sends the file until the command is interrupted. The position is stored only after the brokers have confirmed its records.
    /// </summary>
    public async Task<int> RunAsync(ParseResult parse, KafkaTarget target, SendRequest request, FileSettings settings)
    {
        var topic = FileRecords.TopicOfLogs(target.Pipeline, request.File, settings);
        var views = target.Pipeline.Sources.GetValueOrDefault(topic)?.Readers.Where(reader => reader.Views.Count > 0).ToList() ?? [];
        var mayBeLog = request.Form == RecordedForm.ByForm && (views.Count > 0 || target.Pipeline.FindKafkaTopic(topic) is null);
        var positionFile = parse.GetValue(Position) ?? FollowPosition.DefaultFile(request.File, topic, target.Kafka.BootstrapServers);
        using var session = new SendSession(target, request, parse.InvocationConfiguration.Output, settings.Error);
        return await session.RunAsync([topic], Records, settings.Cancellation).ConfigureAwait(false);

        IEnumerable<RecordedLine> Records()
        {
            // The embedded broker loses its records when it stops.
            var saved = FollowPosition.Load(positionFile) is { } stored && stored.TopicEnd <= session.EndOf(topic) ? stored : null;
            settings.Error.WriteLine(FormattableString.Invariant(
                $"Following {request.File} from line {saved?.Line ?? 1:N0}. The position is stored in {positionFile}. Press Ctrl-C to stop."));
            using var file = new FollowedFile(request.File, saved, mayBeLog, settings.Error);
            if (saved is null) file.Position.Save(positionFile);
            var log = new FollowedLog(request.File, new FrameConverter(target.Pipeline, topic, settings), settings);
            bool? isLog = null;
            var hasCaughtUp = false;
            if (file.ReadBefore() is { } earlier) Convert(earlier, out _);
            while (true)
            {
                if (file.Read() is not { } block)
                {
                    if (!hasCaughtUp) session.Announce($"All lines of {request.File} were sent. Waiting for new lines.");
                    hasCaughtUp = true;
                    settings.Cancellation.WaitHandle.WaitOne(PollInterval);
                    settings.Cancellation.ThrowIfCancellationRequested();
                    continue;
                }

                var records = Convert(block, out var unfinishedLine);
                foreach (var record in records) yield return record;
                session.Confirm(topic, settings.Cancellation);
                file.Advance(block, unfinishedLine);
                if (file.Position.Offset > 0) (file.Position with { TopicEnd = session.EndOf(topic) }).Save(positionFile);
            }

            List<RecordedLine> Convert(LineBlock block, out long? unfinishedLine)
            {
                unfinishedLine = null;
                if (block.Lines.Count == 0) return [];
                if (isLog is null)
                {
                    isLog = mayBeLog && IsLog(file.Current!, views, settings);
                    if (isLog == false) settings.Error.WriteLine("Each line is sent as one record, with the current time.");
                }

                if (isLog == true && request.Key is not null) throw request.KeyOfLog();
                return isLog == true
                    ? log.Read(block, out unfinishedLine) : block.Lines.ConvertAll(line => new RecordedLine(line.Line, topic, line.Bytes));
            }
        }
    }

    // Views that read no text can use only the frames of a text file, although it may have none so far.
    private static bool IsLog(InputFile file, List<TopicConfiguration> views, FileSettings settings) =>
        settings.NamesChargers || views.Exists(reader => reader.Entries is not null) || file.Format() == FileFormat.OcppLog
        || (views.Count > 0 && !views.Exists(reader => reader.ReadsText) && file.IsPlainText());
}
