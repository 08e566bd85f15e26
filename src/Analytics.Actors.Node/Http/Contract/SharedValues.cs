using System.ComponentModel.DataAnnotations;

namespace Analytics.Actors.Node.Http.Contract;

// The values of fields that several records have. They are strings, because a later release may add values.

[AttributeUsage(AttributeTargets.Parameter)]
internal sealed class StatusValuesAttribute() : AllowedValuesAttribute(
    "starting", "healthy", "degraded", "unhealthy", "stopping", "unreachable");

[AttributeUsage(AttributeTargets.Parameter)]
internal sealed class ComponentValuesAttribute() : AllowedValuesAttribute(
    "starting", "running", "not answering", "partitions stopped", "stalled", "failing", "failed", "stopped");

[AttributeUsage(AttributeTargets.Parameter)]
internal sealed class PhaseValuesAttribute() : AllowedValuesAttribute(
    "taking-over", "waiting", "running", "releasing", "unknown", "unowned");

[AttributeUsage(AttributeTargets.Parameter)]
internal sealed class NodeStateValuesAttribute() : AllowedValuesAttribute(
    "starting", "running", "leaving", "left", "down", "vanished");

[AttributeUsage(AttributeTargets.Parameter)]
internal sealed class GunStateValuesAttribute() : AllowedValuesAttribute(
    "faulted", "offline", "unavailable", "available", "occupied", "unknown");
