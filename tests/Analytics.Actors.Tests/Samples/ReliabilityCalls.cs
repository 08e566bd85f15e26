using System.Globalization;
using System.Text.Json.Nodes;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Samples;
using Analytics.Actors.Tests.Core.Modules;

namespace Analytics.Actors.Tests.Samples;

/// <summary>
/// Calls the module reliability for one station, and keeps its state between the calls. A timeline is text such as <c>0 available, 30 faulted</c>, with
/// times in minutes since <see cref="Origin"/>.
/// </summary>
internal sealed class ReliabilityCalls(ReliabilitySettings? settings = null, string zone = "+00:00")
{
    public const int Day = 24 * 60;

    private readonly Actors.Samples.Reliability module = new(settings ?? new ReliabilitySettings());

    public static DateTimeOffset Origin { get; } = new(2025, 10, 25, 0, 0, 0, TimeSpan.Zero);

    public ReadOnlyMemory<byte> State { get; private set; }

    public ModuleResult Last { get; private set; }

    /// <summary>The JSON of the view attempts, or null.</summary>
    public string? Attempts { get; init; }

    /// <summary>Returns the name of the gun with an index.</summary>
    public Func<int, string> NameOf { get; init; } = index => $"{index + 1}";

    public static string Time(double minute) => Origin.AddMinutes(minute).ToString("yyyy-MM-dd'T'HH:mm:ss'Z'", CultureInfo.InvariantCulture);

    /// <summary>Returns the JSON of the view availability.</summary>
    public static string View(int asOf, string[] timelines, string zone = "+00:00", Func<int, string>? nameOf = null)
    {
        var guns = timelines.Select((timeline, index) =>
        {
            var name = nameOf?.Invoke(index) ?? $"{index + 1}";
            var intervals = timeline.Split(", ").Select(interval => interval.Split(' '))
                .Select(parts => $$"""{"start":"{{Time(int.Parse(parts[0], CultureInfo.InvariantCulture))}}",{{StateOf(parts[1])}} }""");
            var charger = name.Split('/') is [var id, _] ? id : "CP1";
            return $$"""{"gunNo":"{{name}}","charger":"{{charger}}","intervals":[{{string.Join(',', intervals)}}]}""";
        });
        return $$"""{"asOf":"{{Time(asOf)}}","timeZone":"{{zone}}","guns":[{{string.Join(',', guns)}}]}""";
    }

    /// <summary>Returns the result, or null if there is none.</summary>
    public JsonNode? Call(int asOf, params string[] timelines)
    {
        var attempts = Attempts is null ? "" : $",\"attempts\":{Attempts}";
        var input = JsonInput.Of($"{{\"availability\":{View(asOf, timelines, zone, NameOf)}{attempts}}}");
        Last = module.Call(new ModuleInput(input.Station, input.TimeMs, input.Fragments, input.Quality) { State = State }, CancellationToken.None);
        if (!Last.State.IsEmpty) State = Last.State;
        return Last.IsNothing ? null : JsonNode.Parse(Last.Json.Span);
    }

    /// <summary>Returns the changes as text, such as <c>1 down 30</c> for the gun 1.</summary>
    public string Alerts(int asOf, params string[] timelines) => string.Join(", ", Call(asOf, timelines)?["changes"]!.AsArray()
        .Select(change => $"{change!["gunNo"]} {change["change"]} {((DateTimeOffset)change["at"]! - Origin).TotalMinutes}") ?? []);

    // "online" is the unknown state of a charger that has reported no status.
    private static string StateOf(string name) => name == "online" ? "\"state\":\"unknown\",\"online\":true" : $"\"state\":\"{name}\"";
}
