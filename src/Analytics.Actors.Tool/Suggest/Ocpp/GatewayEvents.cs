using System.Globalization;
using System.Text.Json;
using static Analytics.Actors.Tool.Suggest.Ocpp.OcppSuggestion;

namespace Analytics.Actors.Tool.Suggest.Ocpp;

/// <summary>
/// Maps the events of a gateway that renames OCPP's messages and fields back to OCPP. Only an OCPP view can join a stop with the start of its transaction.
/// </summary>
internal sealed class GatewayEvents(MessageType type, List<string> doubts)
{
    private readonly List<DocumentField> fields = [.. type.Fields.Where(found => found.IsInValue)];

    /// <summary>Returns null unless there are both starts and stops, or lists of sampled values.</summary>
    public static OcppMatch? Find(List<MessageType> types)
    {
        List<string> doubts = [];
        var all = types.Select(type => (Type: type, Message: new GatewayEvents(type, doubts).Map())).ToList();
        var mapped = all.Where(found => found.Message is not null).Select(found => (found.Type, Message: found.Message!.Value)).ToList();
        var actions = mapped.Select(found => found.Message.Action).ToHashSet(StringComparer.Ordinal);
        if (!actions.IsSupersetOf([Start, Stop]) && !mapped.Exists(found => found.Message.Payload.Contains("[].", StringComparison.Ordinal))) return null;

        var skipped = all.Where(found => found.Message is null).Select(found => found.Type.Name).ToList();
        var evidence = "The transform maps the records to OCPP messages: "
            + string.Join(", ", mapped.Select(found => $"{found.Type.Name ?? "each record"} to {found.Message.Action}"))
            + (skipped.Count > 0 ? $". It skips {string.Join(", ", skipped)}." : ".") + string.Concat(doubts.Distinct().Select(doubt => $" {doubt}"));
        return new OcppMatch(
            charger => string.Join(" || ", mapped.Select(found => (found.Type.Condition is { } condition ? $"{condition} && " : "")
                + $"{{charger: {charger}, action: '{found.Message.Action}', payload: {found.Message.Payload}}}")),
            evidence, actions);
    }

    private (string Action, string Payload)? Map()
    {
        var gun = fields.Where(found => ChargingHints.IsGun(found.Expression) && found.Values.Values.All(value => value.ToString() is { Length: < 5 } text
            && text.All(char.IsAsciiDigit))).OrderByDescending(found => found.Expression.Contains("evse", StringComparison.OrdinalIgnoreCase)).FirstOrDefault();
        var id = fields.Find(found => found.IsScalar && (found.PlainName is "txid" or "transaction" or "session" || (FieldNameHints.IsSession(found.Name)
            && (found.PlainName != "id" || FieldNameHints.Words(found.Expression).Exists(word => word is "session" or "transaction")))));
        if (gun is null && id is null) return null;

        var times = fields.FindAll(found => found.IsScalar && FieldProfile.IsTime(found.Name, found.First));
        var time = times.OrderByDescending(found => found.PlainName == "timestamp").ThenByDescending(found => FieldNameHints.TimeRank(found.Name))
            .ThenByDescending(found => found.Expression.Length).FirstOrDefault()?.Expression;
        (string, string?)[] common = [("connectorId", gun?.Expression), ("transactionId", id?.Expression), ("timestamp", time)];
        var registers = fields.FindAll(found => IsNumber(found) && ChargingHints.IsEnergy(found.Name));
        var sampled = SampledValues();
        var name = type.Name ?? "";

        if (Named(fields, "transactioninfo") is not null && Named(fields, "eventtype") is { } eventType)
            return (Transaction, JmesText.Object([.. common, ("eventType", eventType), ("meterValue", sampled)]));
        if (sampled is not null && !ChargingHints.IsStop(name)) return (Meter, JmesText.Object([.. common, ("meterValue", sampled)]));
        // A record with a start and an end is a whole session, which needs no join.
        if (times.Exists(found => ChargingHints.IsStart(found.Name)) && times.Exists(found => ChargingHints.IsStop(found.Name))) return null;
        var register = registers.OrderByDescending(found => ChargingHints.IsStop(found.Name)).ThenByDescending(found => ChargingHints.IsCumulative(found.Name))
            .FirstOrDefault();
        if (register is not null && gun is not null && ChargingHints.IsStart(name)) return (Start, JmesText.Object([.. common, ("meterStart", Wh(register))]));
        if (register is not null && id is not null && ChargingHints.IsStop(name))
            return (Stop, JmesText.Object([.. common, ("meterStop", Wh(register)), ("transactionData", sampled)]));

        var power = fields.Find(found => IsNumber(found) && ChargingHints.IsPower(found.Name) && !ChargingHints.IsPeak(found.Name));
        if (register is not null || power is not null)
        {
            string?[] values =
                [register is null ? null : $"{{value: {Wh(register)}}}", power is null ? null : $"{{value: {Wh(power)}, measurand: 'Power.Active.Import'}}"];
            var entry = JmesText.Object(("timestamp", time), ("sampledValue", $"[{string.Join(", ", values.OfType<string>())}]"));
            return (Meter, JmesText.Object([.. common, ("meterValue", $"[{entry}]")]));
        }

        var status = fields.Where(found => found.Values.Values.Any(value => ChargingHints.IsGunState(value.ToString())))
            .OrderBy(found => ChargingHints.Has(found.Name, "previous", "prev", "old", "from")).FirstOrDefault();
        return status is null || gun is null ? null
            : (Status, JmesText.Object([.. common, ("status", status.Expression), ("errorCode", Named(fields, "errorcode"))]));
    }

    // OCPP's nested lists, in another naming convention.
    private string? SampledValues()
    {
        foreach (var list in fields.Where(found => found.IsObjectList))
        {
            var outer = DocumentField.Of(list.Entries);
            if (outer.Find(found => found.PlainName is "sampledvalue" or "sampledvalues") is not { } values) continue;
            var inner = DocumentField.Of(values.Entries);
            if (Named(inner, "value") is null) continue;
            var unit = Named(inner, "multiplier") is { } multiplier ? JmesText.Object(("unit", Named(inner, "unit")), ("multiplier", multiplier)) : null;
            string[] names = ["value", "measurand", "phase", "context", "location", "format", .. unit is null ? ["unit"] : Array.Empty<string>()];
            var value = JmesText.Object([.. names.Select(name => (name, Named(inner, name))), ("unitOfMeasure", unit)]);
            return $"{list.Expression}[].{JmesText.Object(("timestamp", Named(outer, "timestamp")), ("sampledValue", $"{values.Expression}[].{value}"))}";
        }

        return null;
    }

    // OCPP's default units are Wh and W.
    private string Wh(DocumentField number)
    {
        var scale = ChargingHints.ScaleOf(number.Name);
        if (scale is null && number.PlainName is not ("meterstart" or "meterstop"))
            doubts.Add($"Uncertain: {number.Name} has no unit in its name and is read as {(ChargingHints.IsPower(number.Name) ? "W" : "Wh")}.");
        return scale is null or < 1 ? number.Expression
            : string.Create(CultureInfo.InvariantCulture, $"{number.Expression} && to_number({number.Expression}) * `{scale * 1000}`");
    }

    private static bool IsNumber(DocumentField found) =>
        found.First.ValueKind == JsonValueKind.Number || double.TryParse(found.First.ToString(), CultureInfo.InvariantCulture, out _);

    private static string? Named(List<DocumentField> among, string plainName) => among.Find(found => found.PlainName == plainName)?.Expression;
}
