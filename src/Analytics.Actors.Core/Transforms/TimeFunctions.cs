using System.Globalization;
using Analytics.Actors.Core.Literals;
using Analytics.Actors.Core.Times;
using DevLab.JmesPath.Functions;
using Newtonsoft.Json.Linq;

namespace Analytics.Actors.Core.Transforms;

/// <summary>
/// The functions that build times from dates, times of day and durations. A missing argument gives null, and an invalid one is an error.
/// </summary>
internal static class TimeFunctions
{
    public static JToken DateTimeOf(JmesPathFunctionArgument[] args) =>
        Combine("date_time", "a date and a time of day", args, TimeParts.OnDate);

    public static JToken NextTime(JmesPathFunctionArgument[] args) =>
        Combine("next_time", "a time and a time of day", args, TimeParts.Next);

    public static JToken AddSeconds(JmesPathFunctionArgument[] args) =>
        Combine("add_seconds", "a time and a number", args, (time, seconds) =>
        TimeParts.Read(time, out _) is { } from && TimeParts.ReadNumber(seconds) is { } number ? TimeParts.Add(from, number) : null);

    public static JToken ToSeconds(JmesPathFunctionArgument[] args)
    {
        const string Name = "to_seconds", Expected = "a duration, and optionally the unit 'ms', 's', 'min', 'h' or 'd'";
        var unit = args.Length > 1 ? TextOf(Name, Expected, args[1]) : "s";
        if (unit is null || !TimeParts.Units.ContainsKey(unit)) throw Invalid(Name, Expected, unit ?? "null");
        if (TextOf(Name, Expected, args[0]) is not { } text) return JValue.CreateNull();
        return TimeParts.Seconds(text, unit) is { } seconds && double.IsFinite(seconds) ? seconds : throw Invalid(Name, Expected, text);
    }

    private static JValue Combine(string name, string expected, JmesPathFunctionArgument[] args, Func<string, string, ParsedTime?> combine)
    {
        var time = TextOf(name, expected, args[0]);
        var other = TextOf(name, expected, args[1]);
        if (time is null || other is null || TimeParts.IsUnset(time)) return JValue.CreateNull();
        return combine(time, other) is { } result && TimeParts.Format(result) is { } text
            ? new JValue(text) : throw Invalid(name, expected, time, other);
    }

    private static string? TextOf(string name, string expected, JmesPathFunctionArgument argument) => argument.Token switch
    {
        { Type: JTokenType.Null } => null,
        JValue { Value: string { Length: <= TimeText.LengthMax } text } => TimeParts.IsMissing(text) ? null : text,
        JValue { Value: long or double } number => number.ToString(CultureInfo.InvariantCulture),
        _ => throw new TransformException($"invalid-type, function {name} expects {expected}"),
    };

    private static TransformException Invalid(string name, string expected, params string[] values) =>
        new($"invalid-value, function {name} expects {expected}, but got \"{string.Join("\" and \"", values)}\"");
}
