import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.StreamsConfig;
import org.apache.kafka.streams.kstream.Consumed;
import org.apache.kafka.streams.kstream.Produced;
import org.apache.kafka.streams.kstream.Repartitioned;
import org.apache.kafka.streams.processor.api.ContextualProcessor;
import org.apache.kafka.streams.processor.api.Record;
import org.apache.kafka.streams.state.KeyValueStore;
import org.apache.kafka.streams.state.Stores;

/**
 * The main job. A record lists many stations. Each station keeps its last 24 values, and has a mean and a fee that depends on it.
 * Each record ends in one upload per module. Internal records are binary, and both modules share the two repartitions.
 */
public final class Batches {
    private static final int WINDOW = 24;
    private static final int PARTITIONS = 4;
    private static final double PRICE = 0.3;
    private static final List<String> MODULES = List.of("mean", "fee");
    private static final ObjectMapper JSON = new ObjectMapper();

    /** Emits the batch id, the size of the batch and the value, keyed by station. */
    static final class Split extends ContextualProcessor<String, byte[], String, byte[]> {
        @Override
        public void process(Record<String, byte[]> record) {
            var source = context().recordMetadata().orElseThrow();
            var batch = source.offset() * PARTITIONS + source.partition();
            var items = parse(record.value());
            for (var item : items) {
                var event = ByteBuffer.allocate(20).putLong(batch).putInt(items.size()).putDouble(item.get("kw").asDouble());
                context().forward(record.withKey(item.get("stationId").asText()).withValue(event.array()));
            }
        }

        private static JsonNode parse(byte[] value) {
            try {
                return JSON.readTree(value);
            } catch (IOException failure) {
                throw new UncheckedIOException(failure);
            }
        }
    }

    /** Updates the window, and emits the size of the batch, both results and the station, keyed by batch. */
    static final class Station extends ContextualProcessor<String, byte[], String, byte[]> {
        @Override
        public void process(Record<String, byte[]> record) {
            KeyValueStore<String, byte[]> store = context().getStateStore("state");
            var event = ByteBuffer.wrap(record.value());
            var batch = event.getLong();
            var size = event.getInt();
            var saved = store.get(record.key());
            var kept = saved == null ? 0 : Math.min(saved.length, (WINDOW - 1) * Double.BYTES);
            var window = ByteBuffer.allocate(kept + Double.BYTES);
            if (saved != null) window.put(saved, saved.length - kept, kept);
            store.put(record.key(), window.putDouble(event.getDouble()).array());
            var sum = 0.0;
            for (window.rewind(); window.hasRemaining(); ) sum += window.getDouble();
            var mean = sum / WINDOW;
            var id = record.key().getBytes(StandardCharsets.UTF_8);
            var outcome = ByteBuffer.allocate(21 + id.length).putInt(size).putDouble(mean).putDouble(mean * PRICE);
            context().forward(record.withKey(Long.toString(batch)).withValue(outcome.put((byte) id.length).put(id).array()));
        }
    }

    /** Appends each outcome to the cached row of its batch, and emits both uploads when the batch is complete. It has no deadline. */
    static final class Batch extends ContextualProcessor<String, byte[], String, byte[]> {
        @Override
        public void process(Record<String, byte[]> record) {
            KeyValueStore<String, byte[]> store = context().getStateStore("batches");
            var outcome = ByteBuffer.wrap(record.value());
            var size = outcome.getInt();
            var saved = store.get(record.key());
            // A row begins with the number of its outcomes.
            if (saved == null) saved = new byte[Integer.BYTES];
            var row = ByteBuffer.allocate(saved.length + outcome.remaining()).put(saved).put(outcome);
            var isComplete = row.putInt(0, row.getInt(0) + 1).getInt(0) == size;
            store.put(record.key(), isComplete ? null : row.array());
            if (!isComplete) return;
            for (var module : MODULES) context().forward(record.withKey(module).withValue(upload(record.key(), module, row)));
        }

        private static byte[] upload(String batch, String module, ByteBuffer row) {
            var upload = JSON.createObjectNode().put("batch_id", batch).put("module", module).put("expected_count", row.getInt(0));
            var stations = upload.putArray("stations");
            var resultAt = MODULES.indexOf(module) * Double.BYTES;
            for (var at = Integer.BYTES; at < row.capacity(); at += 17 + row.get(at + 16)) {
                var station = new String(row.array(), at + 17, row.get(at + 16), StandardCharsets.UTF_8);
                stations.addObject().put("station_id", station).put(module, row.getDouble(at + resultAt));
            }
            return upload.toString().getBytes(StandardCharsets.UTF_8);
        }
    }

    /** The output of the job is a comma-separated list with one topic per module. */
    public static void main(String[] args) throws IOException {
        var job = Job.of(args);
        var outputs = job.output().split(",");
        var builder = new StreamsBuilder();
        for (var name : List.of("state", "batches")) {
            var store = Stores.persistentKeyValueStore(name);
            builder.addStateStore(Stores.keyValueStoreBuilder(store, Serdes.String(), Serdes.ByteArray()).withCachingEnabled());
        }
        builder.stream(job.input(), Consumed.with(Serdes.String(), Serdes.ByteArray()))
            .process(Split::new).repartition(repartition("events"))
            .process(Station::new, "state").repartition(repartition("outcomes"))
            .process(Batch::new, "batches")
            .to((module, upload, context) -> outputs[MODULES.indexOf(module)], Produced.with(Serdes.String(), Serdes.ByteArray()));
        job.run(builder.build(), Map.of(StreamsConfig.NUM_STREAM_THREADS_CONFIG, Runtime.getRuntime().availableProcessors()));
    }

    private static Repartitioned<String, byte[]> repartition(String name) {
        return Repartitioned.with(Serdes.String(), Serdes.ByteArray()).withName(name).withNumberOfPartitions(PARTITIONS);
    }
}
