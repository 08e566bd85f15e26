using System.Text.Json;
using System.Text.Json.Nodes;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Windows;
using Analytics.Actors.Core.Windows.Shaping;
using Google.Protobuf;

namespace Analytics.Actors.Charging;

/// <summary>The view <c>errors</c> of a site. It keeps the newest item of each charger, so that the recovery of one hides no error of another.</summary>
internal sealed class ErrorsWindow(WindowContext context) : TopicWindow(context), IViewWindow
{
    private static readonly string[] CodeLists = ["hostError", "terminalError"];

    // Oldest first. Only the newest item may be without errors.
    private readonly List<ChargerErrors> chargers = [];

    public override bool IsEmpty => chargers.Count == 0;

    public override long? NewestTimeMs => IsEmpty ? null : chargers.Max(charger => charger.TimeMs);

    public override long SizeBytes => chargers.Sum(charger => charger.Json.Length);

    public override WindowChange Apply(ReadOnlySpan<ReadOnlyMemory<byte>> items, long recordTimeMs, long nowMs)
    {
        Context.Times.Begin(recordTimeMs, nowMs);
        var timeMs = Context.Times.EntryMs(null);
        if (Context.Times.IsTooOld(timeMs)) return new WindowChange(false, []);
        foreach (var charger in Array.ConvertAll(items.ToArray(), item => new ChargerErrors(timeMs, item.ToArray()))) Add(charger);
        return new WindowChange(true, []);
    }

    public override bool MayBeOutdated(long nowMs) => chargers.Exists(charger => IsExpired(charger, nowMs));

    public override bool Expire(long nowMs)
    {
        if (chargers.RemoveAll(charger => IsExpired(charger, nowMs)) == 0) return false;
        MarkChanged();
        return true;
    }

    public void Restore(WindowState saved)
    {
        foreach (var entry in saved.Entries?.Entries ?? []) Add(new ChargerErrors(entry.TimeMs, entry.Item.ToByteArray()));
    }

    private protected override void Save(StateWriter state)
    {
        var entries = chargers.Select(charger => new EntryState { TimeMs = charger.TimeMs, Item = ByteString.CopyFrom(charger.Json) });
        state.Message(WindowState.EntriesFieldNumber, new EntriesState { Entries = { entries } });
    }

    // The other fields come from the newest charger that has an error.
    protected override InputFragment? ShapeCore()
    {
        var site = JsonNode.Parse((chargers.FindLast(charger => charger.HasErrors) ?? chargers[^1]).Json)!;
        foreach (var list in CodeLists)
        {
            var codes = chargers.SelectMany(charger => charger.CodesOf(list)).Distinct().Order(StringComparer.Ordinal);
            site[list] = new JsonArray([.. codes.Select(code => JsonValue.Create(code))]);
        }

        return FieldsShape.ShapeOne(Plan, JsonSerializer.SerializeToUtf8Bytes(site))?.NestUnder(Topic.ShapeField);
    }

    private bool IsExpired(ChargerErrors charger, long nowMs) => charger.TimeMs < nowMs - Topic.TtlMs;

    private void Add(ChargerErrors added)
    {
        chargers.RemoveAll(charger => charger.Id == added.Id || !charger.HasErrors);
        chargers.Add(added);
        MarkChanged();
    }

    private sealed record ChargerErrors(long TimeMs, byte[] Json)
    {
        private readonly JsonElement item = JsonElement.Parse(Json);

        public string Id => item.TryGetProperty("hostCode", out var id) ? id.ToString() : "";

        public bool HasErrors => CodeLists.Any(list => CodesOf(list).Any());

        public IEnumerable<string> CodesOf(string list) =>
            item.TryGetProperty(list, out var codes) && codes.ValueKind == JsonValueKind.Array ? codes.EnumerateArray().Select(code => code.ToString()) : [];
    }
}
