using Analytics.Actors.Modules.Code.Isolation;

/// <summary>The entry point of a <see cref="CSharpWorker"/>. The runtime requires this name, without a namespace.</summary>
internal static class StartupHook
{
    /// <summary>Never returns, so the program's own entry point does not run.</summary>
    public static void Initialize() => CSharpWorkerHost.Run();
}
