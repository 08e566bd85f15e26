using System.Text.Json;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Samples.Outages;

namespace Analytics.Actors.Samples;

/// <summary>The number of a station's guns in each current state.</summary>
internal sealed record LiveGuns(int Free, int Occupied, int Down, int Unknown)
{
    // The statuses of OCPP, and the words of the default gun topic.
    private static readonly (GunState State, string[] Words)[] Statuses =
    [
        (GunState.Available, ["available", "idle", "free"]),
        (GunState.Occupied, ["occupied", "preparing", "charging", "suspendedev", "suspendedevse", "finishing", "reserved", "busy"]),
        (GunState.Faulted, ["faulted", "fault"]),
        (GunState.Unavailable, ["unavailable"]),
        (GunState.Offline, ["offline"]),
    ];

    public int Total => Free + Occupied + Down + Unknown;

    /// <summary>
    /// Reads the view <c>availability</c>, or else the newest row of <c>status</c>. Returns null if no gun has a known state.
    /// </summary>
    /// <param name="gunStates">Maps a platform's own status codes to states.</param>
    public static LiveGuns? Read(ModuleInput input, IReadOnlyDictionary<string, string>? gunStates) =>
        Count(AvailabilityInput.Read(input)?.Guns.Select(StateOf) ?? StatusesOf(input).Select(status => StateOf(status, gunStates)));

    private static GunState Parse(string word) =>
        Array.Find(Statuses, status => status.Words.Contains(word, StringComparer.OrdinalIgnoreCase)).State;

    private static LiveGuns? Count(IEnumerable<GunState> states)
    {
        var free = 0;
        var occupied = 0;
        var down = 0;
        var unknown = 0;
        foreach (var state in states)
        {
            if (state == GunState.Available) free++;
            else if (state == GunState.Occupied) occupied++;
            else if (state is GunState.Unknown or GunState.Up) unknown++;
            else down++;
        }

        return free + occupied + down == 0 ? null : new LiveGuns(free, occupied, down, unknown);
    }

    // A silent backend does not repair a gun.
    private static GunState StateOf(GunTimeline gun) =>
        gun.Intervals is [.., { IsDown: true } before, { State: GunState.Unknown, IsOnline: false }] ? before.State : gun.Current.State;

    private static GunState StateOf(JsonElement status, IReadOnlyDictionary<string, string>? gunStates) =>
        TolerantInput.Text(status) is { } text ? Parse(gunStates?.GetValueOrDefault(text) ?? text) : GunState.Unknown;

    private static IEnumerable<JsonElement> StatusesOf(ModuleInput input) =>
        TolerantInput.Items(TolerantInput.Items(TolerantInput.Element(input, "status")).LastOrDefault());
}
