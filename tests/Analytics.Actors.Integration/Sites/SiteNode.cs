using System.Text.Json;
using Analytics.Actors.Integration.Support;
using Analytics.Actors.Tests;

namespace Analytics.Actors.Integration.Sites;

/// <summary>A node process of a <see cref="CountingJob"/>.</summary>
internal sealed class SiteNode(AnalyticsProcess process, int port) : IDisposable
{
    private readonly HttpClient http = new() { BaseAddress = new Uri($"http://127.0.0.1:{port}") };

    public AnalyticsProcess Process => process;
    public string Address => $"127.0.0.1:{port}";

    public async Task<SiteNode> ReadyAsync()
    {
        await Wait.UntilAsync(async () => await GetAsync("/health/ready") is { } body && body.GetProperty("ready").GetBoolean(), Waiting.Timeout, process.State)
            .AsSetupAsync();
        return this;
    }

    /// <summary>Waits until the health report has a problem with this text, and returns that problem.</summary>
    public async Task<string> ProblemAsync(string text)
    {
        string? found = null;
        await Wait.UntilAsync(async () => (found = await FindProblemAsync(text)) is not null, Waiting.Timeout, () => $"\"{text}\"; {process.State()}");
        return found!;
    }

    public async Task<string?> FindProblemAsync(string text) => (await GetAsync("/health"))?.GetProperty("problems").EnumerateArray()
        .Select(problem => problem.GetString()!).FirstOrDefault(problem => problem.Contains(text, StringComparison.Ordinal));

    /// <summary>Returns the body of any response, or null if the node does not listen.</summary>
    public async Task<JsonElement?> GetAsync(string route)
    {
        try
        {
            using var response = await http.GetAsync(new Uri(route, UriKind.Relative));
            return JsonElement.Parse(await response.Content.ReadAsStringAsync());
        }
        catch (HttpRequestException)
        {
            return null;
        }
    }

    public async Task EndAsync(Signal signal = Signal.Terminate)
    {
        process.Send(signal);
        await process.ExitAsync(Waiting.Timeout);
    }

    public void Dispose()
    {
        http.Dispose();
        process.Dispose();
    }
}
