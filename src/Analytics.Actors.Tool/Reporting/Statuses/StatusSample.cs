using System.Text.RegularExpressions;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Tool.RecordFiles;
using Analytics.Actors.Tool.Suggest;
using Analytics.Actors.Tool.Suggest.Sessions;

namespace Analytics.Actors.Tool.Reporting.Statuses;

/// <summary>The first rows of a file. They show whether the file is a history of statuses.</summary>
internal sealed partial class StatusSample
{
    private const int RowsMax = 2_000, UnknownValuesMax = 20;

    private static readonly string[] Actions =
    [
        "statusnotification", "heartbeat", "bootnotification", "metervalues", "starttransaction", "stoptransaction", "transactionevent",
        "authorize", "notifyevent",
    ];

    private static readonly string[] FieldsOfOtherPayloads =
        ["meterstart", "meterstop", "metervalue", "transactioninfo", "eventdata", "idtaginfo", "currenttime"];

    private readonly StatusValues values;

    /// <param name="hasAllFields">True to search all lines of JSON for fields, because most rows may omit the error code.</param>
    /// <exception cref="BadArgumentsException">The file is not a table.</exception>
    public StatusSample(InputFile file, FileSettings settings, StatusValues values, bool hasAllFields)
    {
        this.values = values;
        Name = file.Name;
        // The complete reading reports the warnings.
        var table = Open(file, settings with { Error = TextWriter.Null, Warnings = null }, hasAllFields ? int.MaxValue : RowsMax);
        var rows = table.Rows().Take(RowsMax).ToList();
        Columns = [.. table.Columns.Select((column, index) =>
            new StatusColumn(column.Name, [.. rows.Select(row => StatusColumn.Clean(row.Cells.ElementAtOrDefault(index) ?? ""))]))];
        Zone = table.FindZone() is { } zone ? new PipelineZone(zone, "the zone of the file's timestamps") : null;
    }

    public string Name { get; }
    public List<StatusColumn> Columns { get; }

    /// <summary>The refusal for a table without rows, or null.</summary>
    public string? EmptyRefusal => Columns is [{ Cells.Count: 0 }, _, ..]
        && !Columns.Exists(column => column.Name.AsSpan().ContainsAny("[{") || TimeColumn.LooksLikeTime(column.Name))
        ? $"{Name} has only a header and no rows{(Columns.Exists(IsNamedAsStatus) ? ", so it has no statuses" : "")}. {DescribeColumns()} "
            + "Check the time range and the filters of the export."
        : null;

    /// <summary>The zone that the file declares for its times, or null.</summary>
    public PipelineZone? Zone { get; }

    /// <summary>The column with the names of OCPP actions, or null.</summary>
    public StatusColumn? Action => Columns.Find(column => column.Mostly(cell => Actions.Contains(FieldNameHints.Plain(cell))));

    /// <summary>The column with the end or the duration of each row, or null.</summary>
    public StatusColumn? End => Columns.Find(column => (column.Has(Hint.Stop) && column.HasTimes) || column.Has(Hint.Duration));

    /// <exception cref="BadArgumentsException">The file is not a table.</exception>
    public static ITable Open(InputFile file, FileSettings settings, int surveyedRows = int.MaxValue)
    {
        var format = file.Format(settings.Separator);
        if (format == FileFormat.OcppLog)
            throw new BadArgumentsException(
                $"{file.Name} is an OCPP log, and not a history of statuses. Report it without options for statuses.");
        if (format == FileFormat.Json) return new JsonFileTable(file, surveyedRows);
        var table = file.Table(format, _ => false, settings);
        TableHeader.Require(table);
        return table;
    }

    public static bool IsStatusAction(string cell) => FieldNameHints.Plain(cell) == Actions[0];

    /// <summary>Returns the columns that may have the status. The most likely one comes first.</summary>
    /// <param name="trustsNames">True to accept a column named status whose values are not known.</param>
    public List<StatusColumn> StatusCandidates(bool trustsNames) =>
    [
        .. from column in Columns
           let known = column.Values.Count(cell => values.StateOf(cell) is not (null or Availability.Unknown))
           let isNamed = IsNamedAsStatus(column)
           where known * 5 > column.Cells.Count * 4 || (isNamed && (trustsNames || known * 4 > column.Cells.Count))
           orderby IsPrevious(column), known descending, isNamed descending
           select column,
    ];

    /// <summary>True for the first column of a pair such as <c>old_status</c> and <c>new_status</c>.</summary>
    public static bool IsPrevious(StatusColumn column) => column.HasWord("old", "previous", "prev", "prior", "from", "before", "alter");

    /// <summary>False for OCPP messages, sessions and outages, which may also have a status column.</summary>
    public bool IsHistory() => StatusCandidates(trustsNames: false) is [var status, ..] && !HasMessages(status) && !HasSpans(status);

    /// <summary>Returns why a file that is not recognized as a history gives no report, if its statuses are the cause. Otherwise returns null.</summary>
    public string? Refusal()
    {
        if (EmptyRefusal is not null) return EmptyRefusal;
        if (Columns.Find(column => column.HasWord("evses") && column.Values.Exists(cell => cell.Contains("\"status\"", StringComparison.Ordinal))) is { } list)
        {
            return $"{Name} has the current status of each EVSE in the list {list.Label}, as an OCPI response does. An uptime needs a history of "
                + "statuses. Poll the feed, and save one row per EVSE and poll, with the columns charger, connector, time and status.";
        }

        var status = StatusCandidates(trustsNames: true).MinBy(column => column.Values.Count == 0);
        if (status is null || HasMessages(status) || HasSpans(status) || !Columns.Exists(column => column.HasTimes)) return null;
        if (status.Values.Count == 0) return $"{Name} looks like a history of statuses, but {status.Label} is empty. Export the statuses too.";
        if (values.StateOf(status.Name) is not null && Columns.Count(column => values.StateOf(column.Name) is not null) > 1)
        {
            return $"{Name} has counts of connectors in columns such as {status.Label}. They do not show which connector is down. Export a history "
                + "of statuses with the columns charger, connector, time and status.";
        }

        var unknown = status.Values.Where(cell => values.StateOf(cell) is null).CountBy(cell => cell).OrderByDescending(value => value.Value).ToList();
        if (unknown.Count is 0 or > UnknownValuesMax) return null;
        return $"{Name} looks like a history of statuses, but these values of {status.Label} are not known: "
            + $"{string.Join(", ", unknown.Select(value => $"\"{TableColumn.Shorten(value.Key)}\""))}. Give each one a state, such as "
            + $"--status-map \"{TableColumn.Shorten(unknown[0].Key)}=available\". The states are {StatusValues.StateNames}.";
    }

    /// <summary>Returns the column that an option names. Letter case and punctuation matter only if they distinguish columns.</summary>
    public StatusColumn Named(string option, string name) => Find(name) ?? throw new BadArgumentsException(
        $"{option} {name}: {Name} has no column with this name. {DescribeColumns()}");

    public StatusColumn? Find(string name) => Columns.Find(column => column.Name == name)
        ?? (Columns.FindAll(column => TopicFields.Simplify(column.Name) == TopicFields.Simplify(name)) is [var only] ? only : null);

    public string DescribeColumns() =>
        Columns.Count == 0 ? "It has no columns." : $"Its columns are {string.Join(", ", Columns.Select(column => column.Label))}.";

    private static bool IsNamedAsStatus(StatusColumn column) => !column.HasTimes
        && (column.HasStem("status", "state", "statut", "estado", "stato", "zustand", "availab", "状态") || column.Name.ToUpperInvariant() is "STAT" or "ETAT");

    private bool HasMessages(StatusColumn status)
    {
        var isInPayload = status.Name.Contains('.', StringComparison.Ordinal);
        if (Action is { } action && (isInPayload || !action.Values.TrueForAll(IsStatusAction))) return true;
        return Columns.Exists(column => column.Values.Exists(Frame().IsMatch)
            || (column.Values.Count > 0 && column.Name.Split('.').Select(FieldNameHints.Plain).Any(FieldsOfOtherPayloads.Contains)));
    }

    // No session and no outage has the status Available, but a table of sessions may have the current status of its connectors.
    private bool HasSpans(StatusColumn status)
    {
        var hasEnergy = Columns.Exists(column => column.Has(Hint.Energy | Hint.Meter) && !column.Has(Hint.NotDelivered));
        var hasIdleRows = status.Values.Exists(cell => values.StateOf(cell) == Availability.Available);
        return hasIdleRows ? hasEnergy && End is not null : hasEnergy || End is not null;
    }

    [GeneratedRegex("""\[\s*[23]\s*,\s*\\*["']""")]
    private static partial Regex Frame();
}
