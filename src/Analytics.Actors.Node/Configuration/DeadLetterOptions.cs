using System.ComponentModel;
using System.ComponentModel.DataAnnotations;
using Analytics.Actors.Core.Configuration;
using Analytics.Actors.Node.Configuration.Declarations;

namespace Analytics.Actors.Node.Configuration;

/// <summary>The section <c>deadLetters</c>.</summary>
internal sealed record DeadLetterOptions
{
    [Description("The retention in days.")]
    [Range(0.01, 3_650)]
    public double KeptDays { get; init; } = 14;

    [Description(
        "The maximum number per shard, apart from failed calls. The newest are kept, and each can take 64 KB. The dead letter of a batch handler holds a "
        + "whole batch.")]
    [Range(1, 1_000_000)]
    public int KeptPerShard { get; init; } = 10_000;

    [Description(
        "The budget for the failed calls of each module, with their inputs and private states. The default is 256 MB. Each shard has an equal share, and "
        + "keeps its newest calls. Older calls are only counted.")]
    [Range(0, 1L << 40)]
    public long BytesPerModule { get; init; } = 256L * 1024 * 1024;

    internal static DeadLetterOptions Read(ConfigurationObject section)
    {
        var options = section.Bind<DeadLetterOptions>();
        section.Close();
        return options;
    }
}
