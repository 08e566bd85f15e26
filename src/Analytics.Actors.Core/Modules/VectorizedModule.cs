using System.Runtime.ExceptionServices;

namespace Analytics.Actors.Core.Modules;

/// <summary>
/// A base class for modules that compute the results of many stations in one call. Declare the module with <c>"vectorized": true</c> in the pipeline.
/// </summary>
/// <remarks>A call takes the stations that are ready, and never waits for more. A station's result must therefore not depend on the other stations of
/// the call. Calls run concurrently, so implementations must be thread-safe. Calls are at-least-once, so side effects must be idempotent.</remarks>
public abstract class VectorizedModule : IModule
{
    /// <inheritdoc />
    public abstract string Name { get; }

    /// <summary>Computes the results for a group of stations.</summary>
    /// <param name="inputs">The inputs of different stations. There is at least one input, and there are at most <c>maxStations</c>.</param>
    /// <param name="cancellation">Cancelled when the call exceeds <c>callTimeout</c> or none of its outcomes is needed any more.</param>
    /// <returns>The outcomes by station. A station without an entry has no result.</returns>
    /// <remarks>If the call throws or times out, the node repeats it with smaller groups until the failing station is alone. Only that station uses
    /// an attempt. <see cref="StationOutcomes.Fail"/> fails one station without this search.</remarks>
    public abstract ValueTask<StationOutcomes> CallAsync(IReadOnlyList<ModuleInput> inputs, CancellationToken cancellation);

    /// <summary>Calls the module with a group of one station, and throws the exception if that station has failed.</summary>
    public async ValueTask<ModuleResult> CallAsync(ModuleInput input, CancellationToken cancellation) =>
        (await CallCheckedAsync([input], cancellation).ConfigureAwait(false))[input.Station];

    /// <exception cref="InvalidOperationException">The module returned null or an outcome for a station that is not in the group.</exception>
    internal async ValueTask<StationOutcomes> CallCheckedAsync(ModuleInput[] inputs, CancellationToken cancellation)
    {
        var outcomes = await CallAsync(Array.AsReadOnly(inputs), cancellation).ConfigureAwait(false)
            ?? throw new InvalidOperationException("the vectorized module returned null. Return a StationOutcomes object, which may be empty");
        return outcomes.FindUnknown(inputs) is not { } unknown ? outcomes
            : throw new InvalidOperationException(
                $"the vectorized module returned an outcome for \"{unknown}\", which is not a station of this call. Use ModuleInput.Station as the key");
    }
}

/// <summary>The return value of a <see cref="VectorizedModule"/>: a result or an exception for each station. It is not thread-safe.</summary>
public sealed class StationOutcomes
{
    private static readonly ModuleResult Omitted = ModuleResult.NoResult("the vectorized module returned no entry for this station");

    private readonly Dictionary<string, (ModuleResult Result, Exception? Failure)> entries = new(StringComparer.Ordinal);

    /// <summary>
    /// Gets or sets a station's result. The getter returns no result for a station without an entry, and throws the exception of a failed station.
    /// </summary>
    public ModuleResult this[string station]
    {
        get
        {
            var (result, failure) = Find(station);
            if (failure is not null) ExceptionDispatchInfo.Throw(failure);
            return result;
        }

        set => entries[station] = (value, null);
    }

    /// <summary>Fails this attempt for one station, as if a call for that station alone had thrown the exception.</summary>
    public void Fail(string station, Exception failure)
    {
        ArgumentNullException.ThrowIfNull(failure);
        entries[station] = (default, failure);
    }

    internal (ModuleResult Result, Exception? Failure) Find(string station) => entries.TryGetValue(station, out var entry) ? entry : (Omitted, null);

    internal string? FindUnknown(ModuleInput[] inputs) => inputs.Count(input => entries.ContainsKey(input.Station)) == entries.Count
        ? null
        : entries.Keys.Except(inputs.Select(input => input.Station), StringComparer.Ordinal).FirstOrDefault();
}
