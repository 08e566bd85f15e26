namespace Analytics.Actors.Tool.Terminal;

/// <summary>
/// Reports the progress of a long operation. In a terminal, it redraws one line and clears that line at the end. Otherwise, it prints a new line at
/// intervals.
/// </summary>
/// <param name="lineInterval">The time between the lines without a terminal. Null means 10 seconds.</param>
internal sealed class ProgressLine(TextWriter error, bool isRedrawn, TimeProvider time, TimeSpan? lineInterval = null)
{
    private static readonly TimeSpan RedrawInterval = TimeSpan.FromMilliseconds(500), LineInterval = TimeSpan.FromSeconds(10);

    private readonly Lock gate = new();
    private long reportedAt = time.GetTimestamp();
    private bool isDrawn;

    /// <summary>Creates a progress line for this process's standard error.</summary>
    public static ProgressLine ForStderr(TextWriter error) => new(
        error, Screen.CanRedraw(!Console.IsErrorRedirected, Environment.GetEnvironmentVariable("TERM"), Environment.GetEnvironmentVariable("NO_COLOR")),
        TimeProvider.System);

    /// <summary>Shows the line if enough time has passed since the previous one. Any thread may call this method at any rate.</summary>
    public void Report(Func<string> line)
    {
        lock (gate)
        {
            if (time.GetElapsedTime(reportedAt) < (isRedrawn ? RedrawInterval : lineInterval ?? LineInterval)) return;
            reportedAt = time.GetTimestamp();
            if (isRedrawn) error.Write($"\r{line()}\u001b[K");
            else error.WriteLine(line());
            error.Flush();
            isDrawn = isRedrawn;
        }
    }

    /// <summary>Clears the line. Call this when the work is done or before other output.</summary>
    public void Clear()
    {
        lock (gate)
        {
            if (isDrawn) error.Write("\r\u001b[K");
            error.Flush();
            isDrawn = false;
        }
    }
}
