using System.Text;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Core.Windows;
using Analytics.Actors.Tests.Core.Pipeline;

namespace Analytics.Actors.Tests.Core.Windows;

/// <summary>The topics and modules of the shipped pipeline file. Tests use them so that their results apply to users.</summary>
internal static class DefaultTopics
{
    public const string Param = "SCHEDULE-STATION-PARAM";
    public const string Realtime = "SCHEDULE-STATION-REALTIME-DATA";
    public const string Calendar = "SCHEDULE-ENVIRONMENT-CALENDAR";
    public const string Weather = "SCHEDULE-ENVIRONMENT-WEATHER";
    public const string Meter = "SCHEDULE-DEVICE-METER";
    public const string Gun = "SCHEDULE-DEVICE-GUN";
    public const string Error = "SCHEDULE-DEVICE-ERROR";
    public const string Dcdc = "SCHEDULE-DEVICE-HOST-DCDC";
    public const string Acdc = "SCHEDULE-DEVICE-HOST-ACDC";
    public const string Storage = "SCHEDULE-DEVICE-STORAGE";
    public const string Pv = "SCHEDULE-DEVICE-PV";
    public const string Order = "SCHEDULE-CAR-ORDER";
    public const string Price = "SCHEDULE-CAR-PRICE";

    private static readonly PipelineConfiguration Pipeline = PipelineFiles.DefaultConfiguration();

    public static LocalClock Zone => Pipeline.TimeZone;

    public static IReadOnlyDictionary<string, TopicConfiguration> All => Pipeline.Topics;

    /// <summary>Returns the topic as the reference implementation configures it. The reference never merges, so a record replaces the previous data.</summary>
    public static TopicConfiguration OfReference(string topic) => All[topic] is { Mode: UpdateMode.Merge } merges
        ? merges with
        {
            Mode = merges.Shape switch { ShapeKind.Grid => UpdateMode.Replace, ShapeKind.Devices => UpdateMode.Device, _ => UpdateMode.Append },
        }
        : All[topic];

    /// <summary>The module topics that the reference implementation does not have.</summary>
    private static readonly HashSet<(string Module, string Topic)> Added =
    [
        ("operation_optimization", Realtime), ("pv_prediction", Output("load_prediction")), ("electricity_price", Output("load_prediction")),
        ("SOH_model", Output("SOH_model")), ("customer_mining", Output("customer_mining")), ("SOH_model", Gun), ("station_guidance", Gun),
        ("thermal_management", Param),
    ];

    /// <summary>The topics of each module in the reference implementation, in merge order, with the outputs of dependencies last.</summary>
    public static IReadOnlyDictionary<string, string[]> Modules { get; } = Pipeline.Modules.Values.ToDictionary(
        module => module.Name, module => module.Topics.Where(topic => !Added.Contains((module.Name, topic))).ToArray());

    public static string Output(string module) => "MODULE-OUTPUT-" + module.ToUpperInvariant();

    public static TopicWindow Window(string topic) => TopicWindows.Create(All[topic], Zone);

    public static TopicWindow Window(TopicConfiguration topic) => TopicWindows.Create(topic, Zone);

    public static ReadOnlyMemory<byte> Bytes(string text) => Encoding.UTF8.GetBytes(text);

    public static ReadOnlyMemory<byte>[] Items(params string[] items) => Array.ConvertAll(items, Bytes);
}
