using System.Text.Json;
using Analytics.Actors.Charging.Logs;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Configuration;
using Analytics.Actors.Core.Pipeline;

namespace Analytics.Actors.Charging;

/// <summary>Reads the keys <c>format</c> and <c>chargerPattern</c>. Each format but <c>log</c> is the name of a transform.</summary>
internal static class OcppFormats
{
    public const string Key = "format", PatternKey = "chargerPattern", Log = "log";

    private static readonly (string Name, string Transform)[] Transforms =
    [
        ("citrineos", "let $context = value.context || value._context, $payload = not_null(value.payload, value._payload) in "
            + "{charger: not_null($context.stationId, $context.ocppConnectionName), frame: (value.state || value._state) == `1` "
            + "&& [`2`, $context.correlationId, value.action || value._action, $payload] || [`3`, $context.correlationId, $payload]}"),
        ("maeve", "{charger: split(key, '/')[-1], frame: value.type == `2` "
            + "&& [`2`, value.id, value.action, value.request] || [value.type, value.id, value.response]}"),
        ("emqx", "let $m = from_json(value.payload) in {charger: split(value.topic, '/')[2], frame: $m.MessageTypeId == `2` "
            + "&& [`2`, $m.UniqueId, $m.Action, $m.Payload] || [$m.MessageTypeId, $m.UniqueId, $m.Payload]}"),
        ("emqx-payload", "{charger: key, frame: value.MessageTypeId == `2` "
            + "&& [`2`, value.UniqueId, value.Action, value.Payload] || [value.MessageTypeId, value.UniqueId, value.Payload]}"),
        ("aws", "{charger: value.chargePointId, frame: value.message}"),
    ];

    /// <inheritdoc cref="IDeviceProtocol.ReadFormat"/>
    public static EntryFormat? Read(ConfigurationObject section)
    {
        var index = section.Find(Key)?.Choice([(Log, -1), .. Transforms.Select((format, index) => (format.Name, index))]);
        section.Forbid("transform", section.Has(Key), "cannot be combined with \"format\". Remove one of them");
        section.Forbid(PatternKey, index >= 0 || !section.Has(Key), "applies only to \"format\": \"log\"");
        if (index is not { } known) return null;
        if (known < 0) return new OcppLogFormat(ReadPattern(section.Find(PatternKey)));
        section.AddDefaults(JsonElement.Parse($$"""{ "transform": "{{Transforms[known].Transform}}" }"""));
        return null;
    }

    private static ChargerPattern? ReadPattern(ConfigurationValue? value)
    {
        if (value?.Text("a regular expression", ChargerPattern.LengthMax) is not { } text) return null;
        if (!ChargerPattern.TryParse(text, out var pattern, out var problem)) value.Reject(problem);
        return pattern;
    }
}
