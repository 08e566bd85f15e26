using System.Globalization;
using System.Numerics;
using System.Text.Json.Nodes;

namespace Analytics.Actors.Simulation;

/// <summary>The ways in which connectors write the changes of a table.</summary>
internal enum ChangeForm
{
    /// <summary>Debezium with PostgreSQL's default replica identity: no previous row, and a placeholder for an unchanged note.</summary>
    KeyOnly,

    /// <summary>Debezium with whole previous rows.</summary>
    WholeRows,

    /// <summary>The same with the schema of JsonConverter, a decimal in base64 and the time in microseconds.</summary>
    WithSchema,

    /// <summary>Debezium with the default replica identity, and the primary key (station_id, id).</summary>
    CompositeKey,

    /// <summary>Debezium with the primary key station_id.</summary>
    StationKey,

    /// <summary>ExtractNewRecordState, with <c>__deleted</c>.</summary>
    Rewritten,

    /// <summary>ExtractNewRecordState, with only tombstones for deletes.</summary>
    Tombstones,
    Canal,
    Maxwell,
}

/// <summary>Writes the records of a change. A null value is a tombstone.</summary>
internal sealed class ChangeEncoder(ChangeForm form, long firstMs)
{
    private const string Columns = """
        [{"field":"id","type":"int32"},{"field":"station_id","type":"string"},{"field":"connector_id","type":"int32"},
        {"field":"at","type":"int64","name":"io.debezium.time.MicroTimestamp"},
        {"field":"kw","type":"bytes","name":"org.apache.kafka.connect.data.Decimal","parameters":{"scale":"2"}},{"field":"note","type":"string"}]
        """;

    public string Unwrap => form switch { ChangeForm.Canal => "canal", ChangeForm.Maxwell => "maxwell", _ => "debezium" };

    /// <summary>Returns a table that makes only the changes that the form can express.</summary>
    public SourceTable NewTable(Random random) => new(random, firstMs)
    {
        HasSeveralRows = form != ChangeForm.StationKey,
        Truncates = form is not (ChangeForm.Rewritten or ChangeForm.Tombstones or ChangeForm.Maxwell),
        MovesRows = form != ChangeForm.CompositeKey,
    };

    public static byte[] Unscaled(decimal kw) => new BigInteger(kw * 100).ToByteArray(isBigEndian: true);

    /// <summary>Returns a row as a module should see it.</summary>
    public JsonObject Plain(SourceRow row) => new()
    {
        ["id"] = row.Id, ["station_id"] = row.Station, ["connector_id"] = row.Connector,
        ["at"] = DateTime.UnixEpoch.AddMilliseconds(TimeMs(row)).ToString("s", CultureInfo.InvariantCulture),
        ["kw"] = row.Kw is { } kw ? JsonNode.Parse(kw.ToString("0.00", CultureInfo.InvariantCulture)) : null, ["note"] = row.Note,
    };

    public long TimeMs(SourceRow row) => firstMs + row.Minute * 60_000L;

    public IEnumerable<(string? Key, string? Value)> Encode(SourceChange change)
    {
        var key = (change.After ?? change.Before) is { } row ? KeyOf(row).ToJsonString() : null;
        var isDelete = change is { Before: not null, After: null };
        var value = form switch
        {
            ChangeForm.Canal => Canal(change),
            ChangeForm.Maxwell => Maxwell(change),
            ChangeForm.Tombstones => isDelete ? null : Plain(change.After!),
            ChangeForm.Rewritten => With(isDelete ? OnlyKey(change.Before!) : Plain(change.After!), "__deleted", isDelete ? "true" : "false"),
            _ => Debezium(change),
        };
        yield return (form == ChangeForm.Canal ? null : key, value?.ToJsonString());
        if (isDelete && form < ChangeForm.Rewritten) yield return (key, null);
    }

    private static JsonObject With(JsonObject row, string name, JsonNode? value)
    {
        row[name] = value;
        return row;
    }

    private JsonObject KeyOf(SourceRow row) => form switch
    {
        ChangeForm.CompositeKey => new JsonObject { ["station_id"] = row.Station, ["id"] = row.Id },
        ChangeForm.StationKey => new JsonObject { ["station_id"] = row.Station },
        ChangeForm.Maxwell => new JsonObject { ["database"] = "cpo", ["table"] = "t", ["pk.id"] = row.Id },
        _ => new JsonObject { ["id"] = row.Id },
    };

    // PostgreSQL reports a column that cannot be null with its zero.
    private JsonObject OnlyKey(SourceRow row)
    {
        var blank = new JsonObject { ["id"] = 0, ["station_id"] = "", ["connector_id"] = 0, ["at"] = 0, ["kw"] = null, ["note"] = null };
        foreach (var (name, value) in KeyOf(row)) blank[name] = value!.DeepClone();
        return blank;
    }

    private JsonObject Debezium(SourceChange change)
    {
        var (before, after) = change;
        var hasBefore = form is ChangeForm.WholeRows or ChangeForm.WithSchema;
        var next = after is null ? null : Typed(after);
        if (!hasBefore && after is not null && before?.Note == after.Note && before.Station == after.Station) next!["note"] = "__debezium_unavailable_value";
        var payload = new JsonObject
        {
            ["before"] = before is null ? null : hasBefore ? Typed(before) : after is null ? OnlyKey(before) : null, ["after"] = next,
            ["source"] = new JsonObject { ["connector"] = "postgresql", ["table"] = "t" },
            ["op"] = before is null ? after is null ? "t" : "c" : after is null ? "d" : "u",
        };
        if (form != ChangeForm.WithSchema) return payload;
        var schema = $$"""{"type":"struct","name":"cpo.t.Envelope","fields":[{"field":"before","fields":{{Columns}}},{"field":"after","fields":{{Columns}}}]}""";
        return new JsonObject { ["schema"] = JsonNode.Parse(schema), ["payload"] = payload };
    }

    private JsonObject Typed(SourceRow row) => form != ChangeForm.WithSchema ? Plain(row)
        : With(With(Plain(row), "at", TimeMs(row) * 1_000), "kw", row.Kw is { } kw ? Convert.ToBase64String(Unscaled(kw)) : null);

    private JsonObject Canal(SourceChange change) => new()
    {
        ["data"] = (change.After ?? change.Before) is { } row ? new JsonArray(AsTexts(Plain(row))) : null,
        ["old"] = OldOf(change) is { } old ? new JsonArray(AsTexts(old)) : null,
        ["type"] = TypeOf(change).ToUpperInvariant(), ["database"] = "cpo", ["table"] = "t", ["isDdl"] = change is (null, null),
        ["pkNames"] = new JsonArray("id"),
        ["mysqlType"] = new JsonObject { ["id"] = "int(11)", ["connector_id"] = "int unsigned", ["kw"] = "decimal(6,2)", ["note"] = "text" },
    };

    private JsonObject Maxwell(SourceChange change) => new()
    {
        ["database"] = "cpo", ["table"] = "t", ["type"] = TypeOf(change), ["data"] = Plain((change.After ?? change.Before)!), ["old"] = OldOf(change),
    };

    private static string TypeOf(SourceChange change) => change switch
    {
        (null, null) => "truncate",
        (null, _) => "insert",
        (_, null) => "delete",
        _ => "update",
    };

    private static JsonObject AsTexts(JsonObject row) => new(row.Select(column => KeyValuePair.Create(column.Key, (JsonNode?)column.Value?.ToString())));

    private JsonObject? OldOf(SourceChange change) => change is not ({ } before, { } after) ? null
        : new JsonObject(Plain(before).Where(column => !JsonNode.DeepEquals(column.Value, Plain(after)[column.Key]))
            .Select(column => KeyValuePair.Create(column.Key, column.Value?.DeepClone())));
}
