using Analytics.Actors.Modules.Code;
using Analytics.Actors.Tool.Demo.Fleet;
using Analytics.Actors.Tool.Demo.Verification;

namespace Analytics.Actors.Tool.Demo;

/// <summary>The parsed arguments of the <c>demo</c> command.</summary>
internal sealed record DemoOptions
{
    public const int DefaultPort = 8000;

    /// <summary>The HTTP port of the first node. Null selects <see cref="DefaultPort"/>, or a free port if that one is in use.</summary>
    public int? Port { get; init; }

    /// <summary>How long records are produced.</summary>
    public TimeSpan Duration { get; init; } = TimeSpan.FromSeconds(30);
    public int Stations { get; init; } = 200;

    /// <summary>Simulate OCPP chargers instead of the stations of the default pipeline.</summary>
    public bool IsOcpp { get; init; }

    /// <summary>Records per second after the initial burst.</summary>
    public double Rate { get; init; } = 500;

    /// <summary>The records to send instead of simulated ones, or null to simulate stations.</summary>
    public IEnumerable<DueRecord>? Records { get; init; }

    /// <summary>The report file, or null to write none.</summary>
    public string? Report { get; init; }

    public InjectedFaults Faults { get; init; }
    public int Seed { get; init; } = 1;

    /// <summary>The number of nodes. With more than one, each runs in its own process.</summary>
    public int Nodes { get; init; } = 1;

    /// <summary>The folders and interpreters for the module code that the pipeline may use.</summary>
    public CodeOptions Code { get; init; } = new();

    /// <summary>The user's brokers as comma-separated host:port pairs, or null for an embedded broker.</summary>
    public string? BootstrapServers { get; init; }

    /// <summary>True if the nodes produce their outputs in transactions. A repeated output then fails a check.</summary>
    public bool IsExactlyOnce { get; init; }

    /// <summary>The directory in which the node's database and log are kept. Null selects a temporary directory that is deleted at the end.</summary>
    public string? Keep { get; init; }
}
