using Analytics.Actors.Core.Configuration;
using Analytics.Actors.Node.Configuration;

namespace Analytics.Actors.Tool.Import;

/// <summary>An import warning for one line of the source file: what the user should know or do.</summary>
internal sealed record ImportRemark(int Line, string Text);

/// <summary>Explains each imported value that is unknown or may differ at run time: where it comes from, and what to do. Secrets are masked.</summary>
internal static class ImportRemarks
{
    private const int ShownMax = 100;

    /// <param name="nodeFile">The path of the written node configuration.</param>
    /// <param name="pipelineFile">The path of the written pipeline.</param>
    public static IReadOnlyList<ImportRemark> Of(ImportSource source, ImportResult result, string nodeFile, string pipelineFile)
    {
        var keys = result.Keys.ToLookup(key => key.Key, StringComparer.Ordinal);
        List<ImportRemark> remarks = [];
        foreach (var (path, found) in source.Remarks)
        {
            var key = keys[path].FirstOrDefault();
            // The origin of a value that is not imported does not matter. The fields of a section are reported individually.
            if (key is null ? !IsWithinSection(path) : key.Outcome is KeyOutcome.NotNeeded or KeyOutcome.Refused) continue;
            var file = (key is null ? PythonImport.IsOfPipeline(path) : key.Text.StartsWith("pipeline", StringComparison.Ordinal)) ? pipelineFile : nodeFile;
            foreach (var remark in found)
                remarks.Add(
                    new ImportRemark(remark.Line, key?.Outcome == KeyOutcome.NotKnown ? NotKnown(path, remark, key, file) : Taken(path, remark, key, file)));
        }

        return [.. remarks.Distinct().OrderBy(remark => remark.Line)];
    }

    private static bool IsWithinSection(string path) => PythonImport.IsSection(path.Split('.')[0]);

    private static string Taken(string path, Remark remark, ImportedKey? key, string file)
    {
        var change = key?.Variable is { } variable ? $"Set {variable} to override it." : $"If your value differs, change it in {file}.";
        return remark.Kind switch
        {
            RemarkKind.Environment => $"{remark.Subject} is read from the environment. Its default, {Shown(path, remark)}, was imported. {change}",
            RemarkKind.Condition => $"{path} may be changed {remark.Subject}. The value without that change was imported. {change}",
            _ => $"{path} {remark.Subject}. That part was not imported. Add it to {file}.",
        };
    }

    private static string NotKnown(string path, Remark remark, ImportedKey key, string file)
    {
        var change = key.Variable is { } variable ? $"Set {variable} in the node's environment, or add the value to {file}." : $"Add the value to {file}.";
        return remark.Kind switch
        {
            // One variable may appear in several keys. The advice is the same for all of them, so the path is omitted.
            RemarkKind.Environment =>
                $"{(key.Variable is null ? $"{path}: " : "")}{remark.Subject} is read from the environment and has no default. {change}",
            RemarkKind.Condition => $"{path} is set only {remark.Subject}. {change}",
            _ => $"{path} {remark.Subject}. {change}",
        };
    }

    private static string Shown(string path, Remark remark)
    {
        if (Secrets.IsSecret(path) || Secrets.IsSecret(remark.Subject)) return Secrets.Masked;
        var text = Passwords.MaskIn(remark.Default ?? "").ReplaceLineEndings(" ");
        return $"'{(text.Length <= ShownMax ? text : $"{text[..ShownMax]}...")}'";
    }
}
