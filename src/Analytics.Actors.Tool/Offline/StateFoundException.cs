namespace Analytics.Actors.Tool.Offline;

/// <summary>
/// Ends a run that lacks earlier calls of a module with private state. <see cref="PastCalls.WithStateAsync"/> then repeats the run.
/// </summary>
[System.Diagnostics.CodeAnalysis.SuppressMessage("Design", "CA1064", Justification = "The exception never leaves the command.")]
internal sealed class StateFoundException(string module) : Exception($"Module {module} keeps private state.")
{
    public string Module => module;
}
