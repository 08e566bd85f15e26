using System.Globalization;
using System.Text.Json.Nodes;
using Analytics.Actors.Tests.Tool.Cli;
using Analytics.Actors.Tests.Tool.RecordFiles.Logs;

namespace Analytics.Actors.Tests.Tool.Suggest;

/// <summary>One session of a generated table, in local time.</summary>
internal sealed record KnownSession(int Number, string Station, int Gun, DateTime Start, DateTime End, double Kwh)
{
    public TimeSpan Length => End - Start;
}

/// <summary>Writes tables of known sessions, runs the commands on them, and computes the load of the sessions independently.</summary>
internal sealed class SessionTableFiles : IDisposable
{
    private readonly LogFiles files = new();

    /// <summary>Two stations with two guns each. Sessions overlap within a station and pass midnight, and both guns of a station start together.</summary>
    public static List<KnownSession> Sessions { get; } =
    [
        .. from number in Enumerable.Range(0, 24)
           let start = new DateTime(2024, 1, 15, 7, 10, 0).AddMinutes(number / 4 * 463 + number % 2 * 31)
           select new KnownSession(1_000 + number, number % 2 == 0 ? "North" : "South", number / 2 % 2 + 1, start, start.AddMinutes(50 + number * 37 % 200),
               (300 + number * 673 % 2_900) / 100.0),
    ];

    public string Pipeline => files.PathOf("pipeline.json");

    public void Dispose() => files.Dispose();

    public string PathOf(string name) => files.PathOf(name);

    public string Write(string name, params IEnumerable<string> lines) => files.Write(name, lines);

    public string Write(string name, string header, Func<KnownSession, FormattableString> row) =>
        files.Write(name, Sessions.Select(session => FormattableString.Invariant(row(session))).Prepend(header));

    public Task<CommandRun> TrySuggestAsync(string file, params string[] options)
    {
        File.Delete(Pipeline);
        return CommandRun.RunAsync(["config", "suggest", file, "--write", Pipeline, .. options]);
    }

    /// <summary>Returns the output of the command, followed by the pipeline that it wrote.</summary>
    public async Task<string> SuggestAsync(string file, params string[] options)
    {
        var run = await TrySuggestAsync(file, options);
        run.Code.ShouldBe(0, run.Error);
        return run.Output + await File.ReadAllTextAsync(Pipeline);
    }

    /// <summary>Returns the energy by station and local hour that the written pipeline gives to its module.</summary>
    public async Task<List<string>> LoadAsync(string file, params string[] options)
    {
        var run = await CommandRun.RunAsync(["trace", "--records", file, "--pipeline", Pipeline, "--advance", "2h", .. options]);
        run.Code.ShouldBe(0, run.Error);
        run.Error.ShouldNotContain(", first at");
        Dictionary<(string Station, DateTime Hour), double> load = [];
        var calls = run.Lines.Where(line => line.StartsWith("""{"event":"call",""", StringComparison.Ordinal)).ToList();
        // A window has a week, so every 20th call and the last calls show all hours.
        foreach (var call in calls.Where((_, index) => index % 20 < 5 || index >= calls.Count - 10).Select(line => JsonNode.Parse(line)!))
        {
            var input = call["input"]!;
            foreach (var (hour, power) in input["sendTime"]!.AsArray().Zip((input["outputPowerPerGunAvg"] ?? input["outputPowerPerStationAvg"])!.AsArray()))
            {
                load[((string)call["station"]!, DateTime.Parse((string)hour!, CultureInfo.InvariantCulture))] =
                    power is JsonArray guns ? guns.Sum(gun => (double?)gun ?? 0) : (double?)power ?? 0;
            }
        }

        return Lines(load.Select(entry => (entry.Key.Station, entry.Key.Hour, entry.Value)));
    }

    /// <summary>Returns the total energy that the written pipeline gives to its module.</summary>
    public async Task<double> TotalAsync(string file, params string[] options) => (await LoadAsync(file, options)).Sum(Kwh);

    /// <summary>Spreads each session minute by minute.</summary>
    public static List<string> LoadOf(IEnumerable<KnownSession> sessions) => Lines(
        from session in sessions
        from minute in Enumerable.Range(0, (int)session.Length.TotalMinutes)
        let time = session.Start.AddMinutes(minute)
        select (session.Station, time.Date.AddHours(time.Hour), session.Kwh / session.Length.TotalMinutes));

    /// <summary>Compares two loads within the rounding of a grid.</summary>
    public static void ShouldMatch(List<string> actual, List<string> expected)
    {
        actual.Select(line => line.Split('=')[0]).ShouldBe(expected.Select(line => line.Split('=')[0]));
        foreach (var (one, other) in actual.Zip(expected)) Kwh(one).ShouldBe(Kwh(other), 0.002, other);
    }

    private static double Kwh(string line) => double.Parse(line.Split('=')[1], CultureInfo.InvariantCulture);

    private static List<string> Lines(IEnumerable<(string Station, DateTime Hour, double Kwh)> parts) =>
    [
        .. parts.Where(part => part.Kwh != 0).GroupBy(part => (part.Station, part.Hour))
            .Select(hour => FormattableString.Invariant($"{hour.Key.Station} {hour.Key.Hour:s}={hour.Sum(part => part.Kwh)}")).Order(StringComparer.Ordinal),
    ];
}
