using PuppeteerSharp;

namespace Analytics.Actors.Tests;

/// <summary>A theory that needs a real browser (the Debian package chromium). It is skipped if the browser is not installed.</summary>
[AttributeUsage(AttributeTargets.Method)]
internal sealed class BrowserTheoryAttribute : TheoryAttribute
{
    public BrowserTheoryAttribute() => Skip = Browser.Program is null ? "there is no chromium here" : null;
}

/// <summary>A fact that needs a real browser. It is skipped if chromium is not installed.</summary>
[AttributeUsage(AttributeTargets.Method)]
internal sealed class BrowserFactAttribute : FactAttribute
{
    public BrowserFactAttribute() => Skip = Browser.Program is null ? "there is no chromium here" : null;
}

/// <summary>Runs headless Chromium and collects the errors that its pages report.</summary>
public sealed class Browser : IAsyncLifetime
{
    private static readonly int TimeoutMs = (int)Waiting.Timeout.TotalMilliseconds;

    private IBrowser browser = null!;

    public static string? Program { get; } = (Environment.GetEnvironmentVariable("PATH") ?? "").Split(':')
        .Select(folder => Path.Combine(folder, "chromium")).FirstOrDefault(File.Exists);

    public async Task InitializeAsync()
    {
        if (Program is not null)
        {
            browser = await Puppeteer.LaunchAsync(
                new LaunchOptions { ExecutablePath = Program, Headless = true, Args = ["--no-sandbox", "--disable-gpu"], Timeout = TimeoutMs });
        }
    }

    public async Task DisposeAsync()
    {
        if (browser is not null) await browser.DisposeAsync();
    }

    /// <param name="page">A page of the dashboard, or null if the address is a file.</param>
    internal async Task<BrowserPage> OpenAsync(Uri address, string? page, int width = 1_400, string scheme = "light")
    {
        // A separate browser context isolates the storage of each test.
        var context = await browser.CreateBrowserContextAsync();
        var shown = await context.NewPageAsync();
        shown.DefaultTimeout = shown.DefaultNavigationTimeout = TimeoutMs;
        await shown.SetViewportAsync(new ViewPortOptions { Width = width, Height = 900 });
        await shown.EmulateMediaFeaturesAsync(
            [new MediaFeatureValue { MediaFeature = MediaFeature.PrefersColorScheme, Value = scheme }]);
        var opened = new BrowserPage(shown, address);
        await shown.GoToAsync(page is null ? $"{address}" : $"{address}#/{page}");
        if (page is not null) await opened.WaitAsync("document.querySelector('main').children.length > 0");
        return opened;
    }
}

/// <summary>One page of the dashboard.</summary>
internal sealed class BrowserPage : IAsyncDisposable
{
    private readonly List<string> complaints = [];

    public BrowserPage(IPage page, Uri address)
    {
        Page = page;
        page.PageError += (_, failure) => Complain(failure.Message);
        page.Dialog += (_, dialog) => Complain($"a dialog: {dialog.Dialog.Message}");
        page.Console += (_, entry) =>
        {
            // The pages handle two responses that the browser logs as errors: 404, and 409 from the history of a pipeline that keeps none.
            var isHandled = entry.Message.Text.Contains("status of 404", StringComparison.Ordinal)
                || (entry.Message.Text.Contains("status of 409", StringComparison.Ordinal)
                    && entry.Message.Location?.URL?.Contains("/station/history?", StringComparison.Ordinal) == true);
            if (entry.Message.Type == ConsoleType.Error && !isHandled) Complain(entry.Message.Text);
        };
        page.Request += (_, sent) =>
        {
            if (!sent.Request.Url.StartsWith(address.ToString(), StringComparison.Ordinal) && !sent.Request.Url.StartsWith("data:", StringComparison.Ordinal))
                Complain($"asked {sent.Request.Url}");
        };
    }

    public IPage Page { get; }

    /// <summary>Script errors, policy violations, dialogs, and requests to any address other than the node.</summary>
    public IReadOnlyList<string> Errors
    {
        get
        {
            lock (complaints) return [.. complaints];
        }
    }

    public Task<string> TextAsync() => Page.EvaluateExpressionAsync<string>("document.querySelector('main').innerText");

    public async Task WaitAsync(string condition)
    {
        try
        {
            await Page.WaitForExpressionAsync(condition);
        }
        catch (WaitTaskTimeoutException late)
        {
            var text = await Page.EvaluateExpressionAsync<string>("document.body.innerText");
            throw new ConditionNotMetException(
                $"Not within {Waiting.Timeout.TotalSeconds} s: {condition}. {string.Join("; ", Errors)} The page says: {text}", late);
        }
    }

    public Task WaitForTextAsync(string text) => WaitAsync($"document.body.innerText.includes({System.Text.Json.JsonSerializer.Serialize(text)})");

    /// <summary>Presses the first button with this text.</summary>
    public Task PressAsync(string text) => Page.EvaluateFunctionAsync(
        "text => [...document.querySelectorAll('button')].find(button => button.textContent === text && button.offsetParent).click()", text);

    public async ValueTask DisposeAsync() => await Page.BrowserContext.CloseAsync();

    private void Complain(string text)
    {
        lock (complaints) complaints.Add(text);
    }
}
