using Analytics.Actors.Core.Configuration;

namespace Analytics.Actors.Core.Pipeline;

/// <summary>The type of a column of a module's rows.</summary>
internal enum RowColumnType { Number, Integer, Text, Boolean, Time, Json }

/// <summary>A field of a module's results that becomes a column.</summary>
internal sealed record RowColumn(string Name, RowColumnType Type);

/// <summary>Reads and validates the keys of a module whose results are rows.</summary>
internal static class RowColumns
{
    /// <summary>The columns that the node adds.</summary>
    public const string Station = "station_id", RecordTime = "record_time", WindowStart = "window_start", WindowEnd = "window_end";

    public static ModuleConfiguration Read(ConfigurationObject section, ModuleConfiguration module)
    {
        var hasRows = module.UploadFormat == UploadFormat.Rows;
        section.Forbid("columns", !hasRows, "applies only to \"uploadFormat\": \"rows\"");
        if (!hasRows) return module;
        section.Forbid("batch", module.Batch.Kind != BatchKind.None, "does not apply to \"uploadFormat\": \"rows\", which sends each result as its own record");
        var columns = section.Find("columns")?.Section() is { } declared ? ReadColumns(declared) : null;
        return module with { Batch = new BatchConfiguration { Kind = BatchKind.None }, Columns = columns };
    }

    /// <summary>Rejects the modules whose rows other modules would have to read from Kafka.</summary>
    public static void RejectReadBack(PipelineConfiguration pipeline, ConfigurationObject modules)
    {
        foreach (var topic in pipeline.SourceTopics.Where(topic => topic.OutputOf is not null))
        {
            if (pipeline.Modules[topic.OutputOf!] is not { Enabled: true, UploadFormat: UploadFormat.Rows } module) continue;
            modules.Section(module.Name).Forbid("uploadFormat", true,
                $"cannot be \"rows\", because its dependents read {topic.Name} from Kafka: {pipeline.ConsumeReason(topic)}. "
                + "Write the rows with another module");
        }
    }

    private static List<RowColumn> ReadColumns(ConfigurationObject section)
    {
        List<RowColumn> columns = [];
        foreach (var (name, value) in section.Fields())
        {
            if (name is Station or RecordTime or WindowStart or WindowEnd) value.Reject("is a column that the node adds. Remove it");
            var type = value.Choice(("number", RowColumnType.Number), ("integer", RowColumnType.Integer), ("text", RowColumnType.Text),
                ("boolean", RowColumnType.Boolean), ("time", RowColumnType.Time), ("json", RowColumnType.Json));
            if (type is { } known) columns.Add(new RowColumn(name, known));
        }

        return columns;
    }
}
