using System.Text;
using System.Text.Json;
using Analytics.Actors.Charging.Uptime;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Configuration.PipelineTables;
using Analytics.Actors.Tool.RecordFiles;
using Analytics.Actors.Tool.Reporting.Fleet;

namespace Analytics.Actors.Tool.Authoring;

/// <summary>Sets the key <c>fleet.chargers</c> in the text of a pipeline.</summary>
internal static class FleetKey
{
    /// <exception cref="BadArgumentsException">The file is not a valid table of chargers.</exception>
    public static void Check(string path)
    {
        if (!File.Exists(FleetFiles.Split(path).File)) throw new BadArgumentsException($"--sites {path}: The file does not exist.");
        var reader = new FleetTableReader(LocalClock.Utc, default);
        reader.Read(FleetTables.None, FleetTableFile.Read(path, FleetSection.Chargers, new FileSettings()), null);
        if (reader.Problems.Count > 0) throw new BadArgumentsException(string.Join('\n', reader.Problems));
    }

    public static string Entry(string path) => $"\"{FleetSection.Key}\": {{ {Member(path)} }}";

    /// <summary>Returns the text with the key. Comments and all other keys stay as they are.</summary>
    public static string Set(string pipeline, string path)
    {
        var bytes = Encoding.UTF8.GetBytes(pipeline);
        var reader = new Utf8JsonReader(bytes, new JsonReaderOptions { CommentHandling = JsonCommentHandling.Skip, AllowTrailingCommas = true });
        reader.Read();
        if (!MoveToValue(ref reader, FleetSection.Key) || reader.TokenType != JsonTokenType.StartObject)
            return ZoneKey.AddFirst(pipeline, Entry(path));
        var sectionStart = reader.BytesConsumed;
        var first = reader;
        var separator = first.Read() && first.TokenType == JsonTokenType.EndObject ? " " : ",";
        if (!MoveToValue(ref reader, FleetSection.Chargers)) return ZoneKey.Replace(bytes, sectionStart, sectionStart, $" {Member(path)}{separator}");
        var valueStart = reader.TokenStartIndex;
        reader.Skip();
        return ZoneKey.Replace(bytes, valueStart, reader.BytesConsumed, JsonSerializer.Serialize(path));
    }

    private static string Member(string path) => $"\"{FleetSection.Chargers}\": {JsonSerializer.Serialize(path)}";

    private static bool MoveToValue(ref Utf8JsonReader reader, string key)
    {
        while (reader.Read() && reader.TokenType == JsonTokenType.PropertyName)
        {
            if (reader.ValueTextEquals(key)) return reader.Read();
            reader.Skip();
        }

        return false;
    }
}
