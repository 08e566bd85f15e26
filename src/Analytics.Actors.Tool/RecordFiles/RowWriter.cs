using System.Buffers;
using System.Text.Encodings.Web;
using System.Text.Json;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Node.Configuration;

namespace Analytics.Actors.Tool.RecordFiles;

/// <summary>Writes rows of a table as the JSON value of a record: it nests dotted paths and adds the topic's envelope.</summary>
internal sealed class RowWriter : IDisposable
{
    private const int DepthMax = 32;

    private readonly ArrayBufferWriter<byte> buffer = new();
    private readonly Utf8JsonWriter writer;
    private readonly List<FieldNode> fields;
    private readonly string? listField;
    private readonly bool isList;

    public RowWriter(string file, IReadOnlyList<TableColumn> columns, TopicConfiguration? topic)
    {
        writer = new Utf8JsonWriter(buffer, new JsonWriterOptions { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping, SkipValidation = true });
        fields = Nest(file, columns, 0);
        var envelope = topic?.Envelope ?? [];
        if (topic is { Scope: TopicScope.Global, ColumnsField: { } list }) listField = list;
        else if (!envelope.Any(form => form.Kind == EnvelopeKind.Object))
        {
            listField = envelope.FirstOrDefault(form => form.Kind == EnvelopeKind.Member)?.Member;
            isList = envelope.Any(form => form.Kind == EnvelopeKind.List);
        }

        isList |= listField is not null;
    }

    /// <summary>True if a record can hold several items.</summary>
    public bool IsList => isList;

    /// <summary>Returns a record with one item. Each row gives one element of the per-gun lists, and other fields take their first value.</summary>
    public byte[] Item(ReadOnlySpan<string[]> rows)
    {
        Begin();
        WriteObject(fields, rows);
        return End();
    }

    /// <summary>Returns a record with one item per row.</summary>
    public byte[] Items(IEnumerable<string[]> rows)
    {
        Begin();
        foreach (var row in rows) WriteObject(fields, [row]);
        return End();
    }

    public void Dispose() => writer.Dispose();

    private static List<FieldNode> Nest(string file, IEnumerable<TableColumn> columns, int depth)
    {
        List<FieldNode> nodes = [];
        foreach (var group in columns.GroupBy(column => column.Field.Path.Split('.')[depth], StringComparer.Ordinal))
        {
            var leaf = group.FirstOrDefault(column => column.Field.Path.AsSpan().Count('.') == depth);
            if (leaf is not null && group.FirstOrDefault(column => column != leaf) is { } other)
            {
                throw new BadArgumentsException(
                    $"{file}: the columns \"{leaf.Name}\" and \"{other.Name}\" both set the field {leaf.Field.Path}. Rename or remove one of them.");
            }

            if (depth == DepthMax) throw new BadArgumentsException($"{file}: the column \"{group.First().Name}\" has more than {DepthMax} levels. Rename it.");
            nodes.Add(new FieldNode(
                JsonEncodedText.Encode(group.Key, JavaScriptEncoder.UnsafeRelaxedJsonEscaping), leaf, leaf is null ? Nest(file, group, depth + 1) : []));
        }

        return nodes;
    }

    private void Begin()
    {
        buffer.ResetWrittenCount();
        writer.Reset();
        if (listField is not null)
        {
            writer.WriteStartObject();
            writer.WritePropertyName(listField);
        }

        if (isList) writer.WriteStartArray();
    }

    private byte[] End()
    {
        if (isList) writer.WriteEndArray();
        if (listField is not null) writer.WriteEndObject();
        writer.Flush();
        return buffer.WrittenSpan.ToArray();
    }

    private void WriteObject(List<FieldNode> nodes, ReadOnlySpan<string[]> rows)
    {
        writer.WriteStartObject();
        foreach (var node in nodes)
        {
            if (FirstValue(node, rows) is not { } first) continue;
            writer.WritePropertyName(node.Name);
            if (node.Column is not { } column) WriteObject(node.Children, rows);
            else if (!column.Field.IsPerKey || column.HasLists) column.Write(writer, first);
            else
            {
                writer.WriteStartArray();
                foreach (var row in rows)
                {
                    if (row[column.Index].Length == 0) writer.WriteNullValue();
                    else column.Write(writer, row[column.Index]);
                }

                writer.WriteEndArray();
            }
        }

        writer.WriteEndObject();
    }

    private static string? FirstValue(FieldNode node, ReadOnlySpan<string[]> rows)
    {
        foreach (var child in node.Children)
            if (FirstValue(child, rows) is { } value) return value;
        if (node.Column is null) return null;
        foreach (var row in rows)
            if (row[node.Column.Index].Length > 0) return row[node.Column.Index];
        return null;
    }

    private sealed record FieldNode(JsonEncodedText Name, TableColumn? Column, List<FieldNode> Children);
}
