using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Testing;
using Analytics.Actors.Tests.Node.Embedding;
using Microsoft.Extensions.DependencyInjection;

namespace Analytics.Actors.Tests.Node.Testing;

/// <summary>Checks what the test host promises beyond a running node.</summary>
[Trait("Tier", "Component")]
public sealed class AnalyticsTestHostTests
{
    [Fact]
    public async Task A_station_has_a_record_when_it_has_been_sent()
    {
        await using var test = await ClientFixture.StartAsync(configure: services => services.AddAnalytics(node => node.Settings["limits.entities"] = "2"));
        for (var kw = 1; kw <= 40; kw++)
        {
            await test.SendAsync(($"S{kw % 5}", kw));
            (await test.Client.GetInputAsync<ClientFixture.Power>($"S{kw % 5}", "total", test.Timeout))!.Kw.ShouldBe(kw);
        }

        await test.Host.SendAsync("METERS", "not JSON", cancellation: test.Timeout);
        (await Should.ThrowAsync<ArgumentException>(() => test.Host.SendAsync("METRES", "[]"))).Message.ShouldContain("It reads METERS.");
    }

    [Fact]
    public async Task A_station_has_the_record_of_its_device_when_it_has_been_sent()
    {
        await using var test = await ClientFixture.StartAsync("""
            {
              "lookups": { "sites": { "entries": { "C1": "S1" } } },
              "topics": { "METERS": { "station": { "lookup": "sites", "by": "charger" } } },
              "modules": { "total": { "topics": ["METERS"] } }
            }
            """);
        for (var kw = 1; kw <= 20; kw++)
        {
            await test.Host.SendAsync("METERS", $$"""{"charger": "C1", "kw": {{kw}}}""", cancellation: test.Timeout);
            (await test.Client.GetInputAsync<ClientFixture.Power>("S1", "total", test.Timeout))!.Kw.ShouldBe(kw);
        }
    }

    [Fact]
    public async Task The_host_ignores_the_servers_of_the_application_and_leaves_no_files()
    {
        var test = await ClientFixture.StartAsync(configure: services => services.AddAnalytics(node =>
        {
            node.File = "production.json";
            node.Settings["Store.Url"] = "postgres://127.0.0.1:9/production";
            node.Settings["kafka.exactlyOnce"] = "true";
        }));
        var store = test.Node.Options.Store.Path.ShouldNotBeNull();
        File.Exists(store).ShouldBeTrue();
        await test.DisposeAsync();
        Directory.Exists(Path.GetDirectoryName(store)).ShouldBeFalse();
    }

    [Fact]
    public async Task An_invalid_setting_fails_the_start()
    {
        var wrong = await Should.ThrowAsync<BadArgumentsException>(() => AnalyticsTestHost.StartAsync(
            Path.Combine(Tidy.Repository.Root, "tests", "Analytics.Actors.Sample", "pipeline.json"),
            services => services.AddAnalytics(node => node.Settings["limits.entities"] = "none")));
        wrong.Message.ShouldContain("limits.entities");
    }
}
