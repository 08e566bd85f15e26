using System.Text;
using Analytics.Actors.Charging.Chargers;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Core.Windows;
using Analytics.Actors.Core.Windows.Devices;
using Analytics.Actors.Core.Windows.Values;
using Analytics.Actors.Tests.Core.Pipeline;
using Analytics.Actors.Tests.Workshop.Bench;
using static Analytics.Actors.Tests.Charging.Ocpp.OcppFrames;

namespace Analytics.Actors.Tests.Charging.Ocpp;

public sealed class OcppCostTests
{
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Ordinary_meter_values_allocate_nothing_and_do_not_grow_the_chargers_row(bool hasResults)
    {
        var pipeline = PipelineFiles.Valid("""
            { "topics": { "P": { "source": "f", "ocpp": "power" }, "S": { "source": "f", "ocpp": "sessions" } }, "modules": { "m": { "topics": ["P", "S"] } } }
            """);
        var frames = Enumerable.Range(0, 60).Select(minute => Bytes(Meter(minute, 1, 7, Wh(1000 + 100 * minute), Watts(6000)))).ToArray();
        ChargerWindow window = null!;
        CountingOutput output = null!;
        var rowBytes = 0;

        var allocated = Allocation.OfPrepared(() =>
        {
            window = new ChargerWindow(new WindowContext(pipeline.DeviceWindows.Values.Single(), LocalClock.Utc, 0, new ItemPool(), new StateWriter()));
            output = new CountingOutput();
            Receive(0, Bytes(Start(0, 1, 1000)));
            if (hasResults) Receive(0, Bytes(Result(7)));
            for (var minute = 0; minute < 25; minute++) Receive(minute, frames[minute]);
            rowBytes = window.Save().Length;
            return () =>
            {
                for (var minute = 25; minute < 60; minute++) Receive(minute, frames[minute]);
            };
        });

        allocated.ShouldBe(0);
        window.Save().Length.ShouldBeLessThanOrEqualTo(Math.Min(rowBytes + 8, 1_000));
        output.Count.ShouldBe(61);

        void Receive(int minute, byte[] frame) => window.Receive(frame, new ItemOrigin(default, minute, 0, Ms(minute)), output, Ms(minute));

        static byte[] Bytes(string frame) => Encoding.UTF8.GetBytes(frame.Replace('\'', '"'));
    }

    private sealed class CountingOutput : IDeviceOutput
    {
        public int Count { get; private set; }
        public string Device => "CP1";
        public ShardId Shard => default;

        public TopicConfiguration? FindTopic(string name) => null;

        public void Emit(TopicConfiguration topic, ReadOnlySpan<byte> item, in ItemOrigin origin) => Count++;

        public void Forward(string station, TopicConfiguration topic, ReadOnlySpan<byte> item, in ItemOrigin origin) => Count++;

        public void Reject(string topic, Rejection reason, ReadOnlyMemory<byte> item, in ItemOrigin origin) => Assert.Fail(reason.Detail);

        public void Raise(ShardEvent raised) => Assert.Fail(raised.ToString());

        public ISourceState SourceOf(TopicConfiguration protocol) => throw new NotSupportedException();

        public long SourceClockMs(TopicConfiguration protocol) => long.MinValue;
    }
}
