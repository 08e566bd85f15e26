using System.Collections;
using System.Globalization;
using System.Reflection;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Sources;
using Google.Protobuf;

namespace Analytics.Actors.Tests.RunCodecs;

/// <summary>Formats runs and checkpoints by reflection, so that a comparison includes every field, also one that is added later.</summary>
internal static class ObjectText
{
    private const BindingFlags Fields = BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic;

    /// <summary>Formats everything that these shards can read from a run.</summary>
    public static string Of(RoutedRun run, ShardSet shards)
    {
        List<string> lines = [$"{run.From} {run.To} {run.Version} {run.Last} {run.Behind} {run.Bytes} {run.RecordCount} {Of(run.Outputs)}"];
        foreach (var shard in shards.Ids)
        {
            foreach (var row in run.RowsOf(shard)) lines.Add(OfRow(run.Events, run.Events.Records[row]));
            lines.AddRange(run.Manifests.Where(pair => pair.Shard == shard).Select(pair => Of(pair)));
        }

        return string.Join('\n', lines);
    }

    public static string Of(object? value) => value switch
    {
        null => "null",
        string text => $"'{text}'",
        byte[] bytes => Convert.ToHexString(bytes),
        ReadOnlyMemory<byte> bytes => Convert.ToHexString(bytes.Span),
        IMessage message => Convert.ToHexString(message.ToByteArray()),
        IConvertible plain => plain.ToString(CultureInfo.InvariantCulture),
        IEnumerable items => $"[{string.Join(',', items.Cast<object?>().Select(Of))}]",
        _ => $"{{{string.Join(',', value.GetType().GetFields(Fields).Select(field => Of(field.GetValue(value))))}}}",
    };

    // A range is formatted as the rows that it refers to, because the position of these rows differs between the runs.
    private static string OfRow(RoutedEvents tables, object row) => string.Join(' ', row.GetType().GetFields(Fields).Select(field => field.Name + "="
        + (field.GetValue(row) is not RoutedEvents.RowRange range ? Of(field.GetValue(row)) : field.Name switch
        {
            "Events" => Of(tables.Events.Of(range).ToArray().Select(stationEvent => OfRow(tables, stationEvent))),
            "Items" => Of(tables.Items.Of(range).ToArray()),
            "ItemIndexes" => Of(tables.ItemIndexes.Of(range).ToArray()),
            "Batches" => Of(tables.Batches.Of(range).ToArray()),
            _ => throw new InvalidOperationException($"The table of the range {field.Name} is unknown."),
        })));
}
