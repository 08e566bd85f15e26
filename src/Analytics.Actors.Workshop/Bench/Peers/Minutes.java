import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Map;
import org.apache.kafka.common.serialization.Serde;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.common.utils.Bytes;
import org.apache.kafka.streams.KeyValue;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.StreamsConfig;
import org.apache.kafka.streams.kstream.Consumed;
import org.apache.kafka.streams.kstream.Materialized;
import org.apache.kafka.streams.kstream.Produced;
import org.apache.kafka.streams.kstream.TimeWindows;
import org.apache.kafka.streams.state.WindowStore;

/**
 * Computes six statistics per sensor and minute (Theodolite's UC2). The job keeps its windows in RocksDB with a changelog, and
 * emits the changed windows at each commit.
 */
public final class Minutes {
    record Reading(String identifier, long timestamp, double valueInW) {}

    record Result(String identifier, long minute, long count, double sum, double mean, double min, double max, double variance) {}

    /** The running aggregate of Welford's algorithm. */
    record Statistics(long count, double mean, double squares, double min, double max) {
        static final Statistics NONE = new Statistics(0, 0, 0, Double.POSITIVE_INFINITY, Double.NEGATIVE_INFINITY);

        Statistics add(double value) {
            var delta = value - mean;
            var next = mean + delta / (count + 1);
            return new Statistics(count + 1, next, squares + delta * (value - next), Math.min(min, value), Math.max(max, value));
        }

        Result of(String sensor, long minute) {
            return new Result(sensor, minute, count, mean * count, mean, min, max, squares / count);
        }

        byte[] toBytes() {
            return ByteBuffer.allocate(40).putLong(count).putDouble(mean).putDouble(squares).putDouble(min).putDouble(max).array();
        }

        static Statistics from(byte[] bytes) {
            var buffer = ByteBuffer.wrap(bytes);
            return new Statistics(buffer.getLong(), buffer.getDouble(), buffer.getDouble(), buffer.getDouble(), buffer.getDouble());
        }
    }

    public static void main(String[] args) throws IOException {
        var job = Job.of(args);
        var store = Materialized.<String, Statistics, WindowStore<Bytes, byte[]>>as("state")
            .withKeySerde(Serdes.String())
            .withValueSerde(Serdes.serdeFrom(
                (topic, statistics) -> statistics == null ? null : statistics.toBytes(),
                (topic, bytes) -> bytes == null ? null : Statistics.from(bytes)))
            .withCachingEnabled();
        var builder = new StreamsBuilder();
        builder.stream(job.input(), Consumed.with(Serdes.String(), json(Reading.class)))
            .groupByKey()
            .windowedBy(TimeWindows.ofSizeWithNoGrace(Duration.ofMinutes(1)))
            .aggregate(() -> Statistics.NONE, (sensor, reading, statistics) -> statistics.add(reading.valueInW()), store)
            .toStream()
            .map((sensor, statistics) -> KeyValue.pair(sensor.key(), statistics.of(sensor.key(), sensor.window().start())))
            .to(job.output(), Produced.with(Serdes.String(), json(Result.class)));
        job.run(builder.build(), Map.of(
            // On two cores, four threads process more records per second than two threads.
            StreamsConfig.NUM_STREAM_THREADS_CONFIG, 2 * Runtime.getRuntime().availableProcessors(),
            StreamsConfig.STATESTORE_CACHE_MAX_BYTES_CONFIG, 64L << 20));
    }

    private static <T> Serde<T> json(Class<T> type) {
        var mapper = new ObjectMapper();
        var reader = mapper.readerFor(type);
        var writer = mapper.writerFor(type);
        return Serdes.serdeFrom((topic, value) -> {
            try {
                return writer.writeValueAsBytes(value);
            } catch (IOException failure) {
                throw new UncheckedIOException(failure);
            }
        }, (topic, bytes) -> {
            try {
                return reader.readValue(bytes);
            } catch (IOException failure) {
                throw new UncheckedIOException(failure);
            }
        });
    }
}
