using System.Globalization;

namespace Analytics.Actors.Kafka.Embedded;

/// <summary>Executes the commands that <c>analytics broker</c> reads from standard input. Each command is one line and gets a one-line response.</summary>
internal static class EmbeddedBrokerCommands
{
    private const string Commands = "down N, up N, rtt N MS, errors API CODE..., topic NAME PARTITIONS";

    /// <summary>
    /// Executes one command and writes a one-line response: the result, or <c>error:</c> with the correct usage. Returns true if the command succeeded or
    /// the line is empty.
    /// </summary>
    public static bool Execute(EmbeddedBroker broker, string line, TextWriter output)
    {
        var words = line.Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries);
        if (words.Length == 0) return true;
        try
        {
            output.WriteLine(Execute(broker, words));
            return true;
        }
        catch (CommandException wrong)
        {
            output.WriteLine($"error: {wrong.Message}");
            return false;
        }
        catch (InvalidOperationException failed)
        {
            output.WriteLine($"error: {failed.Message}");
            return false;
        }
    }

    private static string Execute(EmbeddedBroker broker, string[] words)
    {
        switch (words[0].ToLowerInvariant())
        {
            case "down":
                Expect(words, 2, "down N");
                broker.Down(Broker(broker, words[1]));
                return $"broker {words[1]} is down";
            case "up":
                Expect(words, 2, "up N");
                broker.Up(Broker(broker, words[1]));
                return $"broker {words[1]} is up";
            case "rtt":
                Expect(words, 3, "rtt N MS");
                var delay = Number(words[2], "MS", 0, 600_000);
                broker.SetRoundTrip(Broker(broker, words[1]), delay);
                return $"broker {words[1]} responds after {delay} ms";
            case "errors":
                if (words.Length < 3) throw new CommandException("expected: errors API CODE..., for example: errors Produce NotEnoughReplicas");
                var api = Api(words[1]);
                var codes = words.Skip(2).Select(Code).ToArray();
                broker.PushErrors(api, codes);
                return $"the next {codes.Length} {api} requests fail with {string.Join(", ", codes)}";
            case "topic":
                Expect(words, 3, "topic NAME PARTITIONS");
                var partitions = Number(words[2], "PARTITIONS", 1, 10_000);
                broker.CreateTopic(words[1], partitions);
                return $"topic {words[1]} has {partitions} partitions";
            default:
                throw new CommandException($"unknown command \"{words[0]}\". Available commands: {Commands}");
        }
    }

    private static void Expect(string[] words, int count, string form)
    {
        if (words.Length != count) throw new CommandException($"expected: {form}");
    }

    private static int Broker(EmbeddedBroker broker, string word) => Number(word, "broker", 1, broker.BrokerCount);

    private static int Number(string word, string name, int least, int most)
    {
        if (int.TryParse(word, NumberStyles.None, CultureInfo.InvariantCulture, out var number) && number >= least && number <= most) return number;
        throw new CommandException($"{name} must be a number from {least} to {most}, but is \"{word}\"");
    }

    private static KafkaApi Api(string word)
    {
        if (!char.IsAsciiDigit(word[0]) && Enum.TryParse<KafkaApi>(word, ignoreCase: true, out var api)) return api;
        if (int.TryParse(word, NumberStyles.None, CultureInfo.InvariantCulture, out var number) && Enum.IsDefined((KafkaApi)number)) return (KafkaApi)number;
        throw new CommandException($"unknown API \"{word}\". Use one of: {string.Join(", ", Enum.GetNames<KafkaApi>())}");
    }

    /// <summary>Parses an error name such as NotEnoughReplicas, NOT_ENOUGH_REPLICAS or not-enough-replicas, or any numeric Kafka error code.</summary>
    private static BrokerError Code(string word)
    {
        if (short.TryParse(word, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var number)) return (BrokerError)number;
        var plain = Plain(word);
        foreach (var code in Enum.GetValues<BrokerError>())
        {
            if (Plain(code.ToString()) == plain) return code;
        }

        throw new CommandException($"unknown CODE \"{word}\". Use a numeric Kafka error code or one of: {string.Join(", ", Enum.GetNames<BrokerError>())}");
    }

    private static string Plain(string name) => name.Replace("_", "").Replace("-", "").ToUpperInvariant();

    private sealed class CommandException(string message) : Exception(message);
}
