using System.Text.RegularExpressions;
using Analytics.Actors.Core.Charging.Reliability;
using Analytics.Actors.Core.Literals;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Tool.Suggest;

namespace Analytics.Actors.Tool.Reporting.Statuses;

/// <summary>Translates the values of a status column into states. Letter case, spaces and punctuation do not matter.</summary>
internal sealed partial class StatusValues
{
    // The values of OCPP 1.6, OCPP 2 and OCPI, and three common words of public feeds.
    private static readonly Dictionary<string, Availability> Standard = new (Availability State, string Words)[]
    {
        (Availability.Available, "available"),
        (Availability.Occupied, "preparing charging suspendedev suspendedevse finishing reserved occupied blocked inuse"),
        (Availability.Faulted, "faulted outoforder"),
        (Availability.Unavailable, "unavailable inoperative outofservice"),
        (Availability.Offline, "offline"),
        (Availability.Unknown, "unknown planned removed"),
    }.SelectMany(entry => entry.Words.Split(' ').Select(word => (word, entry.State))).ToDictionary(StringComparer.Ordinal);

    private readonly Dictionary<string, Availability> mapped = new(StringComparer.OrdinalIgnoreCase);

    /// <param name="map">The arguments of <c>--status-map</c>. Each has entries such as <c>Broken=faulted</c>, separated by commas.</param>
    /// <exception cref="BadArgumentsException">An entry is invalid.</exception>
    public StatusValues(IEnumerable<string> map)
    {
        foreach (var entry in map.SelectMany(argument => EntrySeparator().Split(argument)))
        {
            var sign = entry.LastIndexOf('=');
            if (sign <= 0 || !Standard.TryGetValue(FieldNameHints.Plain(entry[(sign + 1)..]), out var state))
                throw new BadArgumentsException($"--status-map {entry}: Write VALUE=STATE. The states are {StateNames}.");

            mapped[entry[..sign].Trim()] = state;
            mapped.TryAdd(Numbering.KeyOf(entry[..sign].Trim()), state);
        }
    }

    public static string StateNames => string.Join(", ", Totals.States.Select(ReliabilityJson.NameOf));

    /// <summary>Returns null for a value that is neither mapped nor standard.</summary>
    public Availability? StateOf(string cell)
    {
        if (mapped.TryGetValue(cell, out var state) || Standard.TryGetValue(FieldNameHints.Plain(cell), out state)) return state;
        return mapped.Count > 0 && mapped.TryGetValue(Numbering.KeyOf(cell), out state) ? state : null;
    }

    /// <summary>Returns the status in a text such as <c>Info= / Status=Available</c>, or else the whole cell.</summary>
    public string Extract(string cell) =>
        !mapped.ContainsKey(cell) && LabeledStatus().Match(cell) is { Success: true } found ? found.Groups[1].Value : cell;

    // A comma within a value does not follow a state.
    [GeneratedRegex(@"(?<==\s*\w+\s*)[,;]")]
    private static partial Regex EntrySeparator();

    [GeneratedRegex(@"status[""']?\s*[=:]\s*[""']?(\w+)", RegexOptions.IgnoreCase | RegexOptions.CultureInvariant)]
    private static partial Regex LabeledStatus();
}
