using System.Globalization;
using System.Text;
using System.Text.Json.Nodes;
using Analytics.Actors.Workshop.Bench.Workloads;

namespace Analytics.Actors.Workshop.Bench.Vectorized;

/// <summary>One way to call a Python function. Each variant has its own topic and its own module.</summary>
/// <param name="Function">The name of the function in <see cref="VectorizedWorkload.Code"/>, which is also the module's name.</param>
internal sealed record CallVariant(string Name, string Function, bool IsVectorized)
{
    public string Topic => $"BENCH-{Function.ToUpperInvariant()}";
}

/// <summary>The records, the pipeline and the Python code of <see cref="VectorizedScenario"/>.</summary>
internal static class VectorizedWorkload
{
    public const string CodeFile = "bench_vectorized.py";
    private const int Hours = 168;

    public static readonly CallVariant SingleNothing = new("nothing, single calls", "nothing_one", false),
        VectorizedNothing = new("nothing, vectorized", "nothing_many", true),
        SingleModel = new("model, single calls", "model_one", false),
        VectorizedModel = new("model, vectorized", "model_many", true);

    public static IReadOnlyList<CallVariant> Variants { get; } = [SingleNothing, VectorizedNothing, SingleModel, VectorizedModel];

    /// <summary>As a script, it reads a record and prints the median milliseconds of the vectorized function on ready arrays.</summary>
    public const string Code = """
        import json, statistics, sys, time
        import numpy as np

        random = np.random.default_rng(1)
        HIDDEN, OUTPUT = random.normal(0, 0.1, (168, 128)), random.normal(0, 0.1, (128, 24))

        def predict(weeks):
            mean, spread = weeks.mean(axis=1, keepdims=True), weeks.std(axis=1, keepdims=True) + 1e-9
            return (np.tanh((weeks - mean) / spread @ HIDDEN) @ OUTPUT * spread + mean).round(2)

        def nothing_one(station_id, module_input):
            return {"seen": 1}

        def nothing_many(inputs):
            return {station: {"seen": 1} for station in inputs}

        def model_one(station_id, module_input):
            return {"forecast": predict(np.array([module_input["power"]]))[0]}

        def model_many(inputs):
            forecasts = predict(np.array([module_input["power"] for module_input in inputs.values()]))
            return {station: {"forecast": forecast} for station, forecast in zip(inputs, forecasts)}

        if __name__ == "__main__":
            ready = {item["stationId"]: {"power": np.array(item["power"])} for item in json.load(sys.stdin)}
            seconds = []
            for _ in range(9):
                start = time.perf_counter()
                model_many(ready)
                seconds.append(time.perf_counter() - start)
            print(statistics.median(seconds) * 1000)

        """;

    public static string Pipeline()
    {
        JsonObject topics = [], modules = [];
        foreach (var variant in Variants)
        {
            topics[variant.Topic] = new JsonObject { ["start"] = "earliest", ["envelope"] = "list", ["fields"] = new JsonArray("power") };
            var module = modules[variant.Function] = new JsonObject
            {
                ["topics"] = new JsonArray(variant.Topic),
                ["code"] = $"python:{Path.GetFileNameWithoutExtension(CodeFile)}:{variant.Function}",
                ["batch"] = new JsonObject { ["deadline"] = "60s" },
            };
            if (variant.IsVectorized)
            {
                module["vectorized"] = true;
                module["arrays"] = "numpy";
            }
        }

        return new JsonObject { ["topics"] = topics, ["modules"] = modules }.ToJsonString();
    }

    /// <summary>
    /// Returns a record with a week of hourly values for each station. For 1,000 stations it has 870 KB, which Kafka accepts by default.
    /// </summary>
    public static byte[] Record(int stations, int round)
    {
        var random = new Random(round);
        var json = new StringBuilder("[");
        for (var station = 0; station < stations; station++)
        {
            json.Append(station == 0 ? "" : ",").Append("{\"stationId\":\"").Append(Workload.StationId(station)).Append("\",\"power\":[");
            for (var hour = 0; hour < Hours; hour++)
                json.Append(CultureInfo.InvariantCulture, $"{(hour == 0 ? "" : ",")}{random.Next(100)}.{random.Next(10)}");
            json.Append("]}");
        }

        return Encoding.UTF8.GetBytes(json.Append(']').ToString());
    }
}
