using Analytics.Actors.Core.Configuration;

namespace Analytics.Actors.Node.Configuration;

/// <summary>Sets how long dead letters remain available to inspect, replay and discard. The dead-letter topic has its own retention.</summary>
internal sealed record DeadLetterOptions
{
    public TimeSpan Kept { get; init; } = TimeSpan.FromDays(14);

    /// <summary>The number of most recent dead letters that each shard keeps. Each can hold up to 64 KB.</summary>
    public int KeptPerShard { get; init; } = 10_000;

    /// <summary>The bytes of failed calls that the store keeps for each module. Older calls are only counted.</summary>
    public long BytesPerModule { get; init; } = 256L * 1024 * 1024;

    internal static DeadLetterOptions Read(ConfigurationObject section)
    {
        var defaults = new DeadLetterOptions();
        var options = new DeadLetterOptions
        {
            Kept = TimeSpan.FromDays(section.Find("keptDays")?.Number(0.01, 3_650) ?? defaults.Kept.TotalDays),
            KeptPerShard = (int)(section.Find("keptPerShard")?.Integer(1, 1_000_000) ?? defaults.KeptPerShard),
            BytesPerModule = section.Find("bytesPerModule")?.Integer(0, 1L << 40) ?? defaults.BytesPerModule,
        };
        section.Close();
        return options;
    }

    internal IEnumerable<(string Path, string Value)> Describe() =>
    [
        ("deadLetters.keptDays", NodeOptions.Text(Kept.TotalDays)),
        ("deadLetters.keptPerShard", NodeOptions.Text(KeptPerShard)),
        ("deadLetters.bytesPerModule", NodeOptions.Text(BytesPerModule)),
    ];
}
