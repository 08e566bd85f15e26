using System.Buffers;
using System.Text.Json;
using Analytics.Actors.Core.Charging.Reliability;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Windows;
using Analytics.Actors.Core.Windows.Shaping;
using Analytics.Actors.Modules.Workers;

namespace Analytics.Actors.Modules.Code.Isolation;

/// <summary>
/// The messages to a <see cref="CSharpWorker"/>, as JSON Lines. Unlike a Python module, a C# module sees the fragments of its input. The replies have
/// the format of <see cref="WorkerMessages"/>.
/// </summary>
internal static class CSharpRequests
{
    public static byte[] Define(CSharpCode code, int threads) => JsonSerializer.SerializeToUtf8Bytes(new Definition(code, threads));

    public static void Write(ArrayBufferWriter<byte> buffer, WorkerTask task)
    {
        var inputs = task.Inputs ?? (task.Input is null ? [] : [task.Input]);
        buffer.Write(task.Definition ?? JsonSerializer.SerializeToUtf8Bytes(new Request(task.Kind, task.Number, [.. inputs.Select(Input.Of)])));
        buffer.Write("\n"u8);
    }

    /// <param name="Threads">The number of concurrent calls. With 0, the worker disposes the module before it replies.</param>
    public sealed record Definition(CSharpCode Code, int Threads);

    public sealed record Request(WorkerRequest Kind, uint Number, Input[] Inputs);

    public sealed record Input(string Station, long TimeMs, Topic[] Topics, DataQuality Quality, EventSpan? Span, ReadOnlyMemory<byte> State)
    {
        /// <summary>The starts and ends of the quality's ranges by topic, because <see cref="Range"/> has no JSON form.</summary>
        public Dictionary<string, int[][]> FilledRanges { get; init; } = [];

        public CallCause Cause { get; init; }

        public static Input Of(ModuleInput input) =>
            new(input.Station, input.TimeMs, [.. input.Fragments.Select(Topic.Of)], input.Quality with { FilledRanges = [] }, input.Span, input.State)
            {
                Cause = input.Cause,
                FilledRanges = input.Quality.FilledRanges.ToDictionary(topic => topic.Key, topic => topic.Value.Select(PairOf).ToArray()),
            };

        public ModuleInput Restore()
        {
            var quality = Quality with { FilledRanges = [.. FilledRanges.Select(topic => KeyValuePair.Create(topic.Key, RangesOf(topic.Value)))] };
            return new(Station, TimeMs, Array.ConvertAll(Topics, topic => topic.Restore()), quality)
                { Span = Span, State = State, Cause = Cause, IsRehearsal = true };
        }

        private static int[] PairOf(Range range) => [range.Start.Value, range.End.Value];

        private static IReadOnlyList<Range> RangesOf(int[][] pairs) => [.. pairs.Select(pair => pair[0]..pair[1])];
    }

    public sealed record Topic(string Name, byte[]? Json, FragmentForm Form)
    {
        public static Topic Of(TopicFragment topic) => new(topic.Topic, topic.Fragment?.ToJsonObject(), topic.Fragment?.Form ?? default);

        public TopicFragment Restore() => new(Name, Json is null ? null : RestoredFragment.Of(JsonFragment.Parse(Json), Form, AvailabilityFragment.Restore));
    }
}
