namespace Analytics.Actors.Tool.Import;

/// <summary>The place in the written files that receives an imported key.</summary>
/// <param name="Path">The JSON path, or null if the value goes to several places.</param>
/// <param name="Text">The description of the place in the report.</param>
internal sealed record ImportTarget(bool IsNode, string? Path, string Text)
{
    public static ImportTarget Node(string path, string remark = "") => new(IsNode: true, path, $"node: {path}{remark}");

    public static ImportTarget Pipeline(string path, string remark = "") => new(IsNode: false, path, $"pipeline: {path}{remark}");

    public static ImportTarget PipelineParts(string description) => new(IsNode: false, null, $"pipeline: {description}");
}
