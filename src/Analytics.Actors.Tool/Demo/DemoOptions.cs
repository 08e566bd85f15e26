using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Tool.Demo.Fleet;

namespace Analytics.Actors.Tool.Demo;

/// <summary>The parsed arguments of the <c>demo</c> command.</summary>
internal sealed record DemoOptions
{
    /// <summary>For how long records are produced.</summary>
    public TimeSpan Duration { get; init; } = TimeSpan.FromSeconds(30);
    public int Stations { get; init; } = 200;

    /// <summary>Simulate OCPP chargers instead of the stations of the default pipeline.</summary>
    public bool IsOcpp { get; init; }

    /// <summary>Records per second after the start burst.</summary>
    public double Rate { get; init; } = 500;

    /// <summary>What is sent in place of what simulated stations say; null: simulate.</summary>
    public IEnumerable<DueRecord>? Records { get; init; }

    /// <summary>The file for the report; null: none.</summary>
    public string? Report { get; init; }

    /// <summary>Parts that the node drops, and applies twice, on purpose.</summary>
    public int Drop { get; init; }
    public int Duplicate { get; init; }
    public int Seed { get; init; } = 1;

    /// <summary>With more than one, each is a process of its own.</summary>
    public int Nodes { get; init; } = 1;

    /// <summary>Which code the pipeline may name.</summary>
    public CodeOptions Code { get; init; } = new();

    /// <summary>The user's brokers, host:port, comma-separated; null: an embedded one.</summary>
    public string? BootstrapServers { get; init; }

    /// <summary>Keep the node's database and log in this directory; null: a temporary one, deleted at the end.</summary>
    public string? Keep { get; init; }
}
