using System.Text.Json;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Node.Tracing;
using Analytics.Actors.Tool.Suggest.Ocpp;
using Analytics.Actors.Tool.Suggest.Sessions;

namespace Analytics.Actors.Tool.Suggest;

/// <summary>Chooses and names the declarations for one Kafka topic: OCPP views, or the declarations of each message type.</summary>
internal sealed class SourceSuggestion(string topic, RecordSample sample, LocalClock clock, SuggestionSettings settings)
{
    // Without a gun, a shorter sample is no evidence of a time series.
    private const long SpanMinMs = 10 * 60_000;
    private const int ListsMax = 5, BusyRecordsMin = 100;

    public List<Declaration> Declare()
    {
        var declarations = Choose();
        if (declarations is [var first, ..] && sample.Unwrap is [Wrapping.Debezium] && !sample.Records.Exists(HasSchema))
            foreach (var advice in RecordEncoding.AdviseTypes(sample.Fields)) first.Remark(advice);
        HashSet<string> existing = [.. settings.Taken], used = [.. existing];
        foreach (var declaration in declarations.OrderBy(declaration => declaration.Priority))
        {
            var wanted = declaration.Name ?? (declarations.Count == 1 ? topic : NameFor(declaration));
            var other = NameFor(declaration);
            declaration.Name = Enumerable.Range(2, used.Count + 1).Select(number => $"{other}-{number}").Prepend(other).Prepend(wanted)
                .First(used.Add);
            if (declaration.Name == wanted) continue;
            declaration.Remark(
                $"{(existing.Contains(wanted) ? "The pipeline already declares" : "Another message type uses the name")} {wanted}, so this "
                + $"declaration is named {declaration.Name}. To use it, list it in the \"topics\" of a module, or let it replace the other declaration.");
        }

        return declarations;
    }

    private static bool HasSchema(RecordedLine record) => Unwrapping.Find(record.Value) == Wrapping.Connect;

    private string NameFor(Declaration declaration)
    {
        var name = string.Concat($"{topic}-{declaration.Purpose.ToUpperInvariant()}".Take(240));
        return TopicReader.IsTopicName(name)
            ? name : string.Concat(name.Select(character => char.IsAsciiLetterOrDigit(character) ? character : '-'));
    }

    private List<Declaration> Choose()
    {
        if (settings.Sessions is { } sessions) return SessionSuggestion.Of(topic, sessions, sample, clock);
        if (ShippedNames.Contains(topic) && sample.HasObjects && !settings.Choices.AreSessions)
            return [TopicSuggestion.Of(topic, sample, clock, new Selection())];
        var types = MessageTypes.Of(sample);
        var views = OcppSuggestion.Of(topic, sample, types, settings.Log);
        // The status view has only the current status, so a topic of status changes also gets their history.
        if (views.Count > 0)
            return views.Exists(view => view.Name == ShippedNames.Power) ? views : [.. types.SelectMany(Telemetry), .. views];
        if (!sample.HasObjects) return [];
        if (types is [var only]) return Telemetry(only) is { Count: > 0 } found ? found : [Plain(only)];

        var declarations = types.SelectMany(type => Telemetry(type) is { Count: > 0 } found ? found : [Plain(type)]).ToList();
        // A global declaration cannot share its source.
        var global = declarations.FindAll(declaration => declaration.Has("scope"));
        declarations.RemoveAll(global.Contains);
        // Beside one ordinary type, records without a station id are more likely invalid than another type, and must stay visible as dead
        // letters.
        if (declarations.Count == 0 || (declarations is [var single] && !single.Has("period")))
            return [Plain(new MessageType(null, null, sample.Documents))];
        declarations[0].Remark($"The topic has {types.Count} message types: {string.Join(", ", types.Select(type => type.Name))}.");
        if (global.Count > 0)
            declarations[0].Remark(
                $"Uncertain: these types have no station id and are skipped: {string.Join(", ", global.Select(skipped => skipped.Purpose))}.");
        return declarations;
    }

    private Declaration Plain(MessageType type)
    {
        var selection = Select(type, null, mayUseKey: false);
        var declaration = TopicSuggestion.Of(topic, sample, clock, selection);
        if (type.Documents.Count >= BusyRecordsMin
            && new Readings(topic, sample, selection, clock) is { Station: not null, SpanMs: < SpanMinMs } readings
            && readings.Numbers.FirstOrDefault(
                number => ChargingHints.IsPower(number.Path) || ChargingHints.IsEnergy(number.Path)) is { } measured)
        {
            declaration.Remark(
                $"Uncertain: the sample covers less than 10 minutes, which is too short to infer what {measured.Path} means over time. "
                + "To get an hourly grid, sample more records with --limit.");
        }

        return declaration;
    }

    private List<Declaration> Telemetry(MessageType type)
    {
        foreach (var list in type.Fields.Where(found => found.IsObjectList).Take(ListsMax).Prepend(null))
        {
            var readings = new Readings(topic, sample, Select(type, list, mayUseKey: true), clock);
            if (SessionSuggestion.Of(readings, settings.Choices) is { Count: > 0 } sessions) return sessions;
            if (readings.Station is null) continue;
            if (!readings.HasGun && (readings.SpanMs < SpanMinMs || readings.Time is null)) continue;
            List<Declaration> found =
                [.. new[] { new SeriesSuggestion(readings).Declare(), StateSuggestion.Of(readings) }.OfType<Declaration>()];
            if (found.Count > 0) return found;
        }

        return [];
    }

    private Selection Select(MessageType type, DocumentField? list, bool mayUseKey)
    {
        var selection = new Selection { Type = type.Name, Condition = type.Condition, List = list };
        if (type.Name is not null)
            selection = selection with { Reasons = [$"Selects the {type.Documents.Count:#,0} records of type {type.Name}."] };
        if (list is null && type.Fields.Find(found => found.Expression == "value")?.First.ValueKind != JsonValueKind.Object)
            return selection;
        if (MessageTypes.NamesMeasurement(type) && list is null)
            selection = selection.Add(type.Name!.Replace('.', '_'), type.Measurement!.Expression, "The type names the measurement.");

        var own = list is null ? type.Fields.FindAll(found => found.IsInValue) : DocumentField.Of(list.Entries);
        var outside = type.Fields.FindAll(found => found.IsScalar && !own.Contains(found) && found.Values.Count * 2 > type.Documents.Count);
        var hasStation = own.Exists(found => IsStation(found.Expression));
        var hasGun = own.Exists(found => ChargingHints.IsGun(found.Expression));
        var hasTime = own.Exists(found => FieldProfile.IsTime(found.Name, found.First));
        foreach (var found in outside)
        {
            var isNeeded = IsStation(found.Expression) ? !hasStation
                : ChargingHints.IsGun(found.Expression) ? !hasGun
                : !hasTime && FieldProfile.IsTime(found.Name, found.First) && (found.IsInValue || FieldNameHints.TimeRank(found.Name) > 0);
            if (isNeeded) selection = Take(selection, found, NameOf(found));
        }

        // Without a field that is named like a station, a standard subject or the id of a device is the best id.
        hasStation |= outside.Exists(found => IsStation(found.Expression));
        var key = outside.Find(found => found.Expression == "key");
        var idsMax = own.Concat(outside).Where(IsDevice).Append(key).Max(found => found?.Distinct) ?? 0;
        // A constant subject names the kind of the messages if another id varies.
        var other = outside.Where(found => found.IsSubject ? found.Distinct > 1 || idsMax <= 1 : IsDevice(found) && !own.Exists(IsDevice))
            .MaxBy(found => found.IsSubject);
        if (!hasStation && other is not null) return Take(selection, other, other.IsSubject ? "stationId" : NameOf(other));

        // A key that repeats a field is that field, not a station id.
        var isIntegerId = sample.Encoded.KeyLength is not null && key?.Distinct < key?.Values.Count;
        return (mayUseKey || isIntegerId) && key is not null && !hasStation
            && !type.Fields.Exists(found => found.IsInValue && key.Values.All(value => found.TextAt(value.Key) == value.Value.ToString()))
            ? selection.Add("stationId", "key", "Uncertain: no field contains a station id, so the record key is used.")
            : selection;
    }

    private static Selection Take(Selection selection, DocumentField found, string name)
    {
        var origin = found.IsHeader ? "a header" : found.IsAttribute ? "the envelope" : found.IsInValue ? "outside the list" : "the key";
        return selection.Added.Exists(added => added.Name == name) ? selection : selection.Add(name, found.Expression, $"Takes {name} from {origin}.");
    }

    private static string NameOf(DocumentField found) => found.PlainName == "id"
        ? string.Join('_', FieldNameHints.Words(found.Expression).TakeLast(2)) : found.Name.Replace('.', '_').Replace('-', '_');

    private static bool IsDevice(DocumentField found) =>
        FieldNameHints.StationRank(found.Name) > FieldNameHints.BareId && !ChargingHints.IsGun(found.Name);

    private static bool IsStation(string expression) =>
        FieldNameHints.StationRank(expression.Replace("\"", "", StringComparison.Ordinal)) > FieldNameHints.Unlikely;
}
