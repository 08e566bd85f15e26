using System.Diagnostics;

namespace Analytics.Actors.Modules.Workers;

/// <summary>Removes the node's configuration variables from the environment of the processes that it starts.</summary>
internal static class NodeVariables
{
    /// <summary>Names the interpreter that <c>python3</c> stands for. The command of a wheel sets it to the interpreter of its environment.</summary>
    public const string Python = "ANALYTICS_PYTHON";

    /// <summary>Is 1 in a process that only tries a module, so that the module can skip its side effects.</summary>
    public const string Rehearsal = "ANALYTICS_REHEARSAL";

    private static readonly string[] Credentials =
    [
        "PGPASSWORD",
        "OTEL_EXPORTER_OTLP_HEADERS", "OTEL_EXPORTER_OTLP_TRACES_HEADERS", "OTEL_EXPORTER_OTLP_METRICS_HEADERS", "OTEL_EXPORTER_OTLP_LOGS_HEADERS",
    ];

    private const string Librdkafka = "ANALYTICS_LIBRDKAFKA";

    private static readonly string[] Names = ["LOG_LEVEL", "DATA_ANALYSIS_LOG", "DATA_ANALYSIS_CONFIG", "DATABASE_URL", "KAFKA_BOOTSTRAP_SERVERS"];

    // The variables that locate librdkafka and Python are kept, because they describe the installation and not the node.
    private static bool IsNodeVariable(string variable) => Names.Contains(variable)
        || (variable.StartsWith("ANALYTICS_", StringComparison.OrdinalIgnoreCase) && variable is not (Librdkafka or Python));

    /// <summary>Removes the node's variables, which may contain passwords, from a process's environment.</summary>
    public static ProcessStartInfo WithoutNodeVariables(ProcessStartInfo start)
    {
        foreach (var variable in start.Environment.Keys.Where(IsNodeVariable).ToList()) start.Environment.Remove(variable);
        return start;
    }

    /// <summary>Removes the credentials that the node's libraries read, apart from those that the operator has allowed for modules.</summary>
    public static void RemoveCredentials(ProcessStartInfo start, IReadOnlyCollection<string> allowed)
    {
        foreach (var variable in Credentials.Except(allowed)) start.Environment.Remove(variable);
    }
}
