using Analytics.Actors.Tests;

namespace Analytics.Actors.Integration.Support;

/// <summary>Starts the sample application as a process.</summary>
internal static class SampleApplication
{
    public const string Readings = "METER-READINGS", Output = "MODULE-OUTPUT-GRID_LOAD";

    private const string Name = "Analytics.Actors.Sample";

    // The sample is built with the same configuration as the tests, in a sibling folder.
    private static readonly string Built =
        Path.TrimEndingDirectorySeparator(AppContext.BaseDirectory).Replace("Analytics.Actors.Integration", Name, StringComparison.Ordinal);

    public static string Pipeline => Path.Combine(Built, "pipeline.json");

    /// <param name="settings">Node settings in the form KEY=VALUE.</param>
    public static AnalyticsProcess Start(TestFolder folder, params IReadOnlyList<string> settings)
    {
        var variables = settings.Append($"pipeline={Pipeline}").Select(setting => setting.Split('=', 2))
            .Select(parts => ($"ANALYTICS__{parts[0].Replace(".", "__", StringComparison.Ordinal)}", parts[1]));
        return AnalyticsProcess.Start(folder.Path, [.. variables], ["--urls", "http://127.0.0.1:0"], program: Path.Combine(Built, $"{Name}.dll"));
    }

    /// <summary>Waits until the sample is healthy, and returns a client for its routes.</summary>
    public static async Task<HttpClient> ConnectAsync(AnalyticsProcess sample)
    {
        const string Listening = "Now listening on: ";
        var line = await sample.LineAsync(line => line.Contains(Listening, StringComparison.Ordinal), Waiting.Timeout);
        var http = new HttpClient { BaseAddress = new Uri(line.Split(Listening)[1]) };
        await Wait.UntilAsync(async () => (await http.GetAsync("/health")).IsSuccessStatusCode, Waiting.Timeout, sample.State).AsSetupAsync();
        return http;
    }
}
