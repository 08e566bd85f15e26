using System.CommandLine;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Notifications;

namespace Analytics.Actors.Tool.Cli.Processes;

/// <summary>The <c>notify</c> command. It reads the node configuration, and needs no running node.</summary>
internal static class NotifyCommand
{
    public static Command Command()
    {
        var name = new Argument<string>("NAME") { Description = "A target in the section \"notifications\" of the node configuration." };
        var config = CommandRoot.ConfigOption();
        var set = CommandRoot.SetOption();
        var test = new Command("test", "Send a sample message to a notification target.") { name, config, set };
        test.SetAction(async (parse, cancellation) =>
        {
            var reading = NodeConfiguration.Read(parse.GetValue(config), NodeConfiguration.ProcessEnvironment(), parse.GetValue(set) ?? []);
            var target = Find(reading, parse.GetValue(name)!);
            var time = TimeProvider.System;
            try
            {
                await NotificationSender.SendAsync(
                    target, Notification.Sample(target, time.GetUtcNow().ToUnixTimeMilliseconds()), time, cancellation)
                    .ConfigureAwait(false);
            }
            catch (NotificationFailedException failure)
            {
                await parse.InvocationConfiguration.Error.WriteLineAsync($"Cannot send a message to {target.Name}. {failure.Message}")
                    .ConfigureAwait(false);
                return CommandRoot.Failed;
            }

            await parse.InvocationConfiguration.Output.WriteLineAsync($"The target {target.Name} has accepted a sample message.")
                .ConfigureAwait(false);
            return CommandRoot.Done;
        });
        return new Command("notify", "Test the targets that receive messages about outages.") { test };
    }

    // The error omits the typed name, because a user may pass the URL instead.
    private static NotificationOptions Find(NodeOptionsResult reading, string name)
    {
        var targets = reading.Require().Notifications;
        if (targets.Count == 0 && Path.GetFullPath(reading.File).StartsWith(AppContext.BaseDirectory, StringComparison.Ordinal))
        {
            throw new BadArgumentsException("The default configuration has no notification target. Create your own with \"analytics config init\", "
                + "and add a target to its section \"notifications\".");
        }

        return targets.FirstOrDefault(target => target.Name.Equals(name, StringComparison.OrdinalIgnoreCase))
            ?? throw new BadArgumentsException(targets.Count == 0
                ? $"{reading.File} has no notification target. Add one to the section \"notifications\", or choose another file with --config."
                : $"{reading.File} has no notification target of that name. Its targets are: {string.Join(", ", targets.Select(target => target.Name))}.");
    }
}
