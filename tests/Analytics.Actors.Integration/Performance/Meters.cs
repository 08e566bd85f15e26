using System.Text.Json;
using Analytics.Actors.Integration.Support;

namespace Analytics.Actors.Integration.Performance;

/// <summary>A pipeline of one small window per station and no module, and its records.</summary>
internal static class Meters
{
    public const string Pipeline = """{ "timeZone": "Z", "topics": { "METERS": { "start": "earliest" } }, "modules": {} }""";

    public static string IdOf(int station) => $"S{station:D6}";

    /// <summary>Sends one record that changes these stations, and waits until the node has applied it.</summary>
    public static async Task<Acknowledged> ChangeAsync(ProgramNode node, SourceProducer producer, IReadOnlyCollection<int> stations)
    {
        var applied = await node.AppliedAsync();
        var items = stations.Select(number => new { stationId = IdOf(number), value = applied });
        var record = await producer.SendAsync("METERS", null, JsonSerializer.Serialize(items));
        await node.UntilAsync(async () => await node.AppliedAsync() == applied + stations.Count);
        return record;
    }
}
