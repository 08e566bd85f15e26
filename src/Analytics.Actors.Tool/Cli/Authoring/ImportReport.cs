using System.Text.Json.Nodes;
using Analytics.Actors.Tool.Authoring;
using Analytics.Actors.Tool.Import;

namespace Analytics.Actors.Tool.Cli.Authoring;

/// <summary>The report of <c>config import</c>, as text or as JSON.</summary>
internal sealed record ImportReport(
    string NodeFile, string PipelineFile, ImportResult Result, IReadOnlyList<UnparsedLine> Unparsed, IReadOnlyList<ImportRemark> Remarks)
{
    public const string BrokersVariable = "KAFKA_BOOTSTRAP_SERVERS";

    private static readonly (KeyOutcome Outcome, string Title, string Code)[] Outcomes =
    [
        (KeyOutcome.Taken, "Imported", "taken"), (KeyOutcome.NotNeeded, "Not needed", "not_needed"), (KeyOutcome.Refused, "Cannot be imported", "refused"),
        (KeyOutcome.NotKnown, "Value unknown, not written", "not_known"),
    ];

    public bool HasBrokers => Result.Node["kafka"]?["bootstrapServers"] is not null;

    public void Print(TextWriter output)
    {
        foreach (var (outcome, title, _) in Outcomes)
            Section(title, Result.Keys.Where(key => key.Outcome == outcome).Select(key => $"{key.Key}: {key.Text}"));
        Section("Added", Result.Added);
        Section("Review these lines", Remarks.Select(remark => $"line {remark.Line}: {remark.Text}"));
        Section("Could not be parsed", Unparsed.Select(part => $"line {part.Line}: {part.Why}"));
        output.WriteLine($"Wrote {NodeFile} and {PipelineFile}.");
        if (!HasBrokers)
            output.WriteLine($"A node cannot start without Kafka brokers. Set {BrokersVariable}, or add \"bootstrapServers\" under \"kafka\" in {NodeFile}.");
        Section("Next steps", Steps());

        void Section(string title, IEnumerable<string> lines)
        {
            foreach (var (index, line) in lines.Index()) output.WriteLine(index == 0 ? $"{title}:{Environment.NewLine}  {line}" : $"  {line}");
        }
    }

    public JsonObject ToJson() => new()
    {
        ["node"] = NodeFile,
        ["pipeline"] = PipelineFile,
        ["time_zone"] = Result.Pipeline[ZoneKey.Name]!.DeepClone(),
        ["keys"] = List(Result.Keys, key => new JsonObject
        {
            ["key"] = key.Key, ["fate"] = Array.Find(Outcomes, known => known.Outcome == key.Outcome).Code, ["text"] = key.Text,
        }),
        ["added"] = List(Result.Added, added => added),
        ["callbacks"] = List(Result.Callbacks, callback => new JsonObject
        {
            ["module"] = callback.Module, ["file"] = FileOf(callback), ["code"] = callback.Code,
        }),
        ["look_through"] = List(Remarks, remark => new JsonObject { ["line"] = remark.Line, ["text"] = remark.Text }),
        ["missing"] = new JsonArray(HasBrokers ? [] : ["kafka.bootstrapServers"]),
        ["not_understood"] = List(Unparsed, part => new JsonObject { ["line"] = part.Line, ["why"] = part.Why }),
    };

    private IEnumerable<string> Steps()
    {
        foreach (var callback in Result.Callbacks)
            yield return $"Put the callback of {callback.Module} into {FileOf(callback)} as \"{CallbackPlace.Function}\", or change the module's \"code\".";
        foreach (var callback in Result.Callbacks.Where(callback => !callback.HasInput))
            yield return $"Set the \"topics\" of {callback.Module}, because the file names none.";
        if (!Result.HasGroup)
            yield return "Set \"start\": \"group:ID\" on every topic, with the library's group id. A topic without a \"start\" skips all unprocessed records.";
        if (Result.Callbacks.Count > 0)
            yield return $"Set \"enabled\" to true for these modules in {PipelineFile} before the first start. A disabled module misses its records.";
        if (Result.Pipeline["modules"] is JsonObject { Count: 0 })
            yield return $"Declare your module under \"modules\" in {PipelineFile}, and put its callback into the folder {Folder}.";
        yield return HelpText.AsTyped($"Run \"analytics config check --config {NodeFile}\".");
    }

    private string Folder => Path.Combine(Path.GetDirectoryName(NodeFile) ?? "", "modules");

    private string FileOf(CallbackPlace callback) => Path.Combine(Folder, $"{callback.File}.py");

    private static JsonArray List<T>(IEnumerable<T> items, Func<T, JsonNode> convert) => new([.. items.Select(convert)]);
}
