namespace Analytics.Actors.Engine.Outputs;

/// <summary>Says which code, which configuration and which record produced an upload. Work that an earlier release stored has unknown parts.</summary>
/// <param name="Version">The module version of the upload's first result; null or empty if it is unknown or there is no result.</param>
/// <param name="PipelineVersion">The version of the pipeline in which the call ran; null if it is unknown.</param>
/// <param name="RecordMs">The timestamp of the record that caused the call, or the time of the timer, in Unix milliseconds; 0 or less if unknown.</param>
internal readonly record struct Provenance(string? Version, long? PipelineVersion, long RecordMs)
{
    /// <summary>The stations whose results have another module version than <see cref="Version"/>, with their versions; null if there are none.</summary>
    public IReadOnlyList<KeyValuePair<string, string>>? OtherVersions { get; init; }

    /// <summary>The start of the first forecast period of the upload's first result, in Unix milliseconds; null if that result is no forecast.</summary>
    public long? ForecastStartMs { get; init; }

    /// <summary>The stations whose forecasts do not start at <see cref="ForecastStartMs"/>, with their starts; null if there are none.</summary>
    public IReadOnlyList<KeyValuePair<string, long?>>? OtherForecastStarts { get; init; }
}
