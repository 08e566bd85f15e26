using Analytics.Actors.Core.Modules;

namespace Analytics.Actors.Tool.Export;

/// <summary>One exported row: an input that a module would have received and, for a forecast, what was measured afterwards.</summary>
/// <param name="BatchId">Null if the call's result would not belong to a batch.</param>
internal sealed record Example(ModuleInput Input, string? BatchId)
{
    /// <summary>The start of the input's newest period in Unix milliseconds. Null if the module has no forecast, or the input lacks its grid.</summary>
    public long? OriginMs { get; init; }

    /// <summary>True if the station's measurements began no later than the oldest period of the input.</summary>
    public bool IsWindowFull { get; init; }

    /// <summary>One value per period after the origin, NaN if it was not measured. Null if the module has no forecast.</summary>
    public double[]? Label { get; init; }
}

/// <summary>Writes examples in one file format.</summary>
internal interface IExampleWriter : IDisposable
{
    void Write(Example example);

    /// <summary>Writes everything that is still buffered. The output is incomplete until this method returns.</summary>
    void Complete();
}
