using System.Globalization;
using Analytics.Actors.Core.Protocol;
using Google.Protobuf;

namespace Analytics.Actors.Engine.Checkpoints;

/// <summary>
/// The rows of calls that wait for long. Such a row holds the fields of a <see cref="TriggerState"/> that rarely change, above all the input. The station's
/// row holds the other fields, so a checkpoint can change them without writing the input again.
/// </summary>
internal static class CallRows
{
    public static string KeyOf(string station, long row) => string.Create(CultureInfo.InvariantCulture, $"{station}{EntityState.KeySeparator}{row}");

    /// <summary>Returns the keys of the call rows that the rows of these stations refer to.</summary>
    public static List<string> KeysIn(IEnumerable<EntityState> stations) =>
    [
        .. from station in stations
           from trigger in StationState.Parser.ParseFrom(station.State).Triggers
           where trigger.Row > 0
           select KeyOf(station.Key, trigger.Row),
    ];

    /// <summary>Returns the rows of stations with the content of their call rows filled in.</summary>
    /// <exception cref="StoreUnavailableException">The shard's owner has completed a call between the two reads.</exception>
    public static List<EntityState> FillIn(IEnumerable<EntityState> stations, IEnumerable<EntityState> callRows)
    {
        var calls = callRows.ToDictionary(row => row.Key, row => row.State, StringComparer.Ordinal);
        return [.. stations.Select(station =>
        {
            var state = StationState.Parser.ParseFrom(station.State);
            foreach (var trigger in state.Triggers.Where(trigger => trigger.Row > 0))
            {
                trigger.MergeFrom(calls.GetValueOrDefault(KeyOf(station.Key, trigger.Row))
                    ?? throw new StoreUnavailableException($"The row of pending call {trigger.Row} of station {station.Key} is missing."));
            }

            return station with { State = state.ToByteArray() };
        })];
    }
}
