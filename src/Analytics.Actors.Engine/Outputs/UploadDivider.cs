using System.Runtime.InteropServices;
using System.Text.Json;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Records.Binary;
using Analytics.Actors.Core.Records.Json;

namespace Analytics.Actors.Engine.Outputs;

/// <summary>Divides a serialized upload into consecutive revisions. It needs no batch, which may be gone when the brokers reject the upload.</summary>
/// <remarks>Invariant: each result and each failed station is in exactly one part. Like any revision, a part lists the remaining stations as missing.</remarks>
internal sealed class UploadDivider
{
    // Covers a longer revision number and the field missing_count.
    private const int SlackBytes = 40;

    private readonly JsonElement upload;
    private List<Item> items = [];
    private readonly List<JsonElement> missing;

    // The missing stations of an upload that is itself a part without a list.
    private readonly int unlisted;

    // The fields that have an entry for some stations.
    private readonly Dictionary<string, Dictionary<string, JsonElement>> maps = [];
    private readonly int fixedBytes;

    private UploadDivider(JsonElement upload, JsonElement results)
    {
        this.upload = upload;
        foreach (var map in upload.EnumerateObject().Where(field => field.Name is "versions" or "forecast_starts"))
            maps[map.Name] = map.Value.EnumerateObject().ToDictionary(entry => entry.Name, entry => entry.Value, StringComparer.Ordinal);
        foreach (var result in results.EnumerateArray())
        {
            var station = result.GetProperty("station_id");
            var entryBytes = maps.Values.Sum(map => map.TryGetValue(station.GetString()!, out var value) ? SizeOf(station) + SizeOf(value) : 0);
            items.Add(new Item(station, result, SizeOf(result) + entryBytes));
        }

        items.AddRange(upload.GetProperty("failed").EnumerateArray().Select(Failed));
        missing = [.. upload.GetProperty("missing").EnumerateArray()];
        unlisted = upload.TryGetProperty("missing_count", out var count) ? count.GetInt32() : 0;
        fixedBytes = Write([], [], 0, 0).Length + SlackBytes;
    }

    public string Module => upload.GetProperty("module").GetString()!;
    public int ResultCount => items.Count(item => item.Result is not null);

    /// <summary>False if the upload names only one station.</summary>
    public bool CanShrink => items.Count > 0 && items.Count + missing.Count > 1;

    /// <summary>Returns null if the value is not a standard upload, as the payload of a handler that has since been removed may be.</summary>
    public static UploadDivider? Read(ReadOnlySpan<byte> value)
    {
        try
        {
            var upload = JsonElement.Parse(value, UploadJson.Options);
            var divider = new UploadDivider(upload, upload.TryGetProperty("results", out var legacy) ? legacy : upload.GetProperty("stations"));
            return divider.Module is not null && divider.items.TrueForAll(item => item.Station.ValueKind == JsonValueKind.String) ? divider : null;
        }
        catch (Exception other) when (other is JsonException or KeyNotFoundException or InvalidOperationException or ArgumentException or FormatException)
        {
            return null;
        }
    }

    /// <summary>Lists the stations as failed whose results fit into no upload of this size, and returns those results.</summary>
    public List<(string Station, byte[] Result)> FailOversized(int bytesMax)
    {
        List<(string, byte[])> oversized = [];
        foreach (ref var item in CollectionsMarshal.AsSpan(items))
        {
            if (item.Result is not { } result || fixedBytes + item.Bytes <= bytesMax) continue;
            oversized.Add((item.Station.GetString()!, JsonMarshal.GetRawUtf8Value(result).ToArray()));
            item = Failed(item.Station);
        }

        return oversized;
    }

    /// <summary>Returns the parts with their numbers of results and of failed stations. Only a part with a single station can exceed the size.</summary>
    public List<(byte[] Value, int Results, int Failed)> Divide(int bytesMax, int firstRevision)
    {
        List<(byte[], int, int)> parts = [];
        var freeBytes = bytesMax - fixedBytes;
        // The brokers may reject a part that exceeds the size. The last part can be replaced without queuing the later outputs again.
        items = [.. items.OrderBy(item => item.Bytes > freeBytes)];
        var listBytes = missing.Sum(SizeOf) + items.Sum(item => SizeOf(item.Station));
        for (int from = 0, end; from < items.Count; from = end)
        {
            var bytes = items[from].Bytes;
            listBytes -= SizeOf(items[from].Station);
            // The ids of a large fleet could fill every part.
            var hasList = listBytes <= Math.Min(freeBytes / 2, freeBytes - bytes);
            for (end = from + 1; end < items.Count; end++)
            {
                var restBytes = listBytes - SizeOf(items[end].Station);
                if (bytes + items[end].Bytes + (hasList ? restBytes : 0) > freeBytes) break;
                (bytes, listBytes) = (bytes + items[end].Bytes, restBytes);
            }

            var own = items[from..end];
            var listed = unlisted == 0 && bytes + listBytes <= freeBytes ? items[end..].Select(item => item.Station).Concat(missing).ToList() : [];
            var results = own.Count(item => item.Result is not null);
            parts.Add((Write(own, listed, items.Count - end + missing.Count + unlisted, firstRevision + parts.Count), results, own.Count - results));
        }

        return parts;
    }

    // Includes a separator.
    private static int SizeOf(JsonElement value) => JsonMarshal.GetRawUtf8Value(value).Length + 1;

    private static Item Failed(JsonElement station) => new(station, null, SizeOf(station));

    private static void WriteList(IEnumerable<JsonElement> values, PooledBuffer json)
    {
        json.Add("["u8);
        foreach (var (index, value) in values.Index()) json.Separate(index).Add(JsonMarshal.GetRawUtf8Value(value));
        json.Add("]"u8);
    }

    private static void WriteMap(Dictionary<string, JsonElement> map, List<Item> results, PooledBuffer json)
    {
        json.Add("{"u8);
        foreach (var (index, station) in results.Select(item => item.Station.GetString()!).Where(map.ContainsKey).Index())
            json.Separate(index).AddString(station).Add(":"u8).Add(JsonMarshal.GetRawUtf8Value(map[station]));
        json.Add("}"u8);
    }

    private byte[] Write(List<Item> own, List<JsonElement> listed, int missingCount, int revision)
    {
        var results = own.FindAll(item => item.Result is not null);
        using var json = new PooledBuffer();
        json.Add("{"u8);
        // The field "complete" would be wrong in all parts but the last.
        foreach (var (index, field) in upload.EnumerateObject().Where(field => field.Name is not ("missing_count" or "complete")).Index())
        {
            json.Separate(index).AddString(field.Name).Add(":"u8);
            switch (field.Name)
            {
                case "stations" or "results": WriteList(results.Select(item => item.Result!.Value), json); break;
                case "station_count" or "stations_count": json.AddNumber(results.Count); break;
                case "failed": WriteList(own.Where(item => item.Result is null).Select(item => item.Station), json); break;
                case "missing": WriteList(listed, json); break;
                case "revision": json.AddNumber(revision); break;
                case var name when maps.TryGetValue(name, out var map): WriteMap(map, results, json); break;
                default: json.Add(JsonMarshal.GetRawUtf8Value(field.Value)); break;
            }
        }

        if (missingCount > listed.Count) json.Add(",\"missing_count\":"u8).AddNumber(missingCount);
        return json.Add("}"u8).ToArray();
    }

    /// <param name="Result">Null for a failed station.</param>
    private readonly record struct Item(JsonElement Station, JsonElement? Result, int Bytes);
}
