using System.CommandLine;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Tracing;
using Analytics.Actors.Tool.Cli.Topics.Following;
using Analytics.Actors.Tool.RecordFiles;
using Analytics.Actors.Tool.RecordFiles.Logs.Following;
using Analytics.Actors.Tool.Topics;

namespace Analytics.Actors.Tool.Cli.Topics;

/// <summary>The options with which <c>send</c> follows a growing file.</summary>
internal sealed class FollowOptions
{
    public Option<bool> Follow { get; } = new("--follow")
    {
        Description = "Keep sending the lines that are appended to the file, also after a rotation. A restart resumes where it stopped.",
    };

    public Option<string?> Position { get; } = new("--position")
    {
        Description = "With --follow, the file that stores how far the log was sent. [default: a file in the user's data folder]",
        HelpName = "FILE",
    };

    public Option<bool> WarmStart { get; } = new("--warm-start")
    {
        Description = "With --follow, send the lines that exist at the first start as history, for which nodes call no module.",
    };

    public Option<string?> BeginWith { get; } = new("--begin-with")
    {
        Description = "With --follow, the oldest rotated file to send at the first start. [default: none]", HelpName = "FILE",
    };

    /// <summary>Refuses the input and the options that cannot be followed.</summary>
    public void Check(ParseResult parse, SendRequest request, FileSettings settings)
    {
        if (!parse.GetValue(Follow))
        {
            if (Array.Find<Option>([Position, WarmStart, BeginWith], option => parse.GetResult(option) is { Implicit: false }) is { } given)
                throw new BadArgumentsException($"{given.Name} applies only to --follow. Add that option.");
            return;
        }

        if (request.IsWarm) settings.Error.WriteLine("With --warm, new lines call no module either. Use --warm-start for only the existing lines.");
        var newest = NewestOf(request.File);
        if (!File.Exists(newest))
            throw new BadArgumentsException($"--follow {request.Name}: Specify one file. Its rotated files are found by their names.");
        if (request.Form is RecordedForm.Values or RecordedForm.Records || settings.Encoding is not null)
            throw new BadArgumentsException("--follow reads lines in UTF-8. Remove --encoding and --as, or pass --as lines.");
        using var file = InputFile.Open(newest, null);
        if (!file.CanGrowByLines())
        {
            throw new BadArgumentsException(
                $"--follow {request.File}: The file is a table, compressed, or not in UTF-8. Send it without --follow.");
        }
    }

    /// <inheritdoc cref="LogFolder.Newest"/>
    public static string NewestOf(string path) => path.Length == 0 ? path : new LogFolder(path, TextWriter.Null).Newest();

    /// <summary>
    /// Sends the file until the command is interrupted. The position is stored only after the brokers have confirmed its records.
    /// </summary>
    public async Task<int> RunAsync(ParseResult parse, KafkaTarget target, SendRequest request, FileSettings settings)
    {
        var topic = FileRecords.TopicOfLogs(target.Pipeline, request.File, settings);
        var positionFile = parse.GetValue(Position) ?? SenderState.DefaultFile(request.File, topic, target.Kafka.BootstrapServers);
        using var session = new SendSession(target, request, parse.InvocationConfiguration.Output, settings.Error) { MayBlock = false };
        var follower = new LogFollower(target, request, settings, session, topic) { BeginWith = parse.GetValue(BeginWith) };
        return await session.RunAsync([topic], () => follower.Records(positionFile, parse.GetValue(WarmStart)), settings.Cancellation)
            .ConfigureAwait(false);
    }
}
