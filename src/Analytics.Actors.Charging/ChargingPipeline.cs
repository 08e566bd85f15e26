using Analytics.Actors.Core;
using Analytics.Actors.Core.Pipeline;

namespace Analytics.Actors.Charging;

/// <summary>Reads pipelines whose devices are OCPP chargers. Every host reads its pipelines here.</summary>
internal static class ChargingPipeline
{
    /// <inheritdoc cref="PipelineReader.Read(ReadOnlyMemory{byte}, string, IDeviceProtocol)"/>
    public static PipelineReadResult Read(ReadOnlyMemory<byte> utf8, string file) => PipelineReader.Read(utf8, file, OcppProtocol.Instance);
}
