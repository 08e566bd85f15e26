namespace Analytics.Actors.Tool.Connectivity;

/// <summary>The result of one check of <c>config check --connect</c>.</summary>
internal enum CheckResult
{
    Ok,

    /// <summary>A node can work, but needs attention.</summary>
    Warning,

    /// <summary>A node cannot start, join or process records.</summary>
    Failed,
}

/// <summary>One check, and what it has found.</summary>
/// <param name="Text">The finding, followed by the remedy unless the result is <see cref="CheckResult.Ok"/>.</param>
internal sealed record CheckLine(string Check, CheckResult Result, string Text)
{
    public string ResultName => Result.ToString().ToLowerInvariant();

    public static CheckLine Ok(string check, string text) => new(check, CheckResult.Ok, text);

    public static CheckLine Warning(string check, string text) => new(check, CheckResult.Warning, text);

    public static CheckLine Failed(string check, string text) => new(check, CheckResult.Failed, text);
}
