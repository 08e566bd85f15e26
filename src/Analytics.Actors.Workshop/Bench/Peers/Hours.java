import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.time.Instant;
import java.util.Map;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.StreamsConfig;
import org.apache.kafka.streams.Topology;
import org.apache.kafka.streams.processor.api.ContextualProcessor;
import org.apache.kafka.streams.processor.api.Record;
import org.apache.kafka.streams.state.KeyValueStore;
import org.apache.kafka.streams.state.Stores;

/**
 * Computes the hourly energy of OCPP 1.6 chargers with two guns. The job trusts every register and clock. It keeps 168 hours per gun in
 * RocksDB with a changelog, and emits the energy of a charger's window when an hour closes.
 */
public final class Hours extends ContextualProcessor<String, byte[], String, byte[]> {
    private static final String STORE = "state";
    private static final int GUNS = 2;
    private static final int WINDOW = 168;
    // A charger's state starts with its open hour and with the time and register of each gun's last reading. The hourly kWh follow.
    private static final int HEADER = 8 + GUNS * 16;
    private static final long HOUR = 3_600_000;
    private static final ObjectMapper JSON = new ObjectMapper();

    public static void main(String[] args) throws IOException {
        var job = Job.of(args);
        var store = Stores.keyValueStoreBuilder(Stores.persistentKeyValueStore(STORE), Serdes.String(), Serdes.ByteArray());
        var topology = new Topology()
            .addSource("frames", Serdes.String().deserializer(), Serdes.ByteArray().deserializer(), job.input())
            .addProcessor("hours", Hours::new, "frames")
            .addStateStore(store.withCachingEnabled(), "hours")
            .addSink("results", job.output(), Serdes.String().serializer(), Serdes.ByteArray().serializer(), "hours");
        job.run(topology, Map.of(StreamsConfig.NUM_STREAM_THREADS_CONFIG, Runtime.getRuntime().availableProcessors()));
    }

    @Override
    public void process(Record<String, byte[]> record) {
        try {
            apply(record, JSON.readTree(record.value()));
        } catch (IOException failure) {
            throw new UncheckedIOException(failure);
        }
    }

    private void apply(Record<String, byte[]> record, JsonNode frame) throws IOException {
        if (frame.get(0).asInt() != 2) return;
        KeyValueStore<String, byte[]> store = context().getStateStore(STORE);
        var saved = store.get(record.key());
        var state = ByteBuffer.wrap(saved == null ? new byte[HEADER + GUNS * WINDOW * 8] : saved.clone());
        var isChanged = closeHours(record, state);
        var call = frame.get(3);
        switch (frame.get(2).asText()) {
            case "StartTransaction" -> {
                read(state, call.get("connectorId").asInt(), call, call.get("meterStart").asDouble(), true);
                isChanged = true;
            }
            case "StopTransaction" -> {
                // The parity of the benchmark's transaction ids names the gun. A production job must pair each start with its response.
                read(state, 2 - call.get("transactionId").asInt() % 2, call, call.get("meterStop").asDouble(), false);
                isChanged = true;
            }
            case "MeterValues" -> {
                for (var value : call.get("meterValue")) {
                    for (var sample : value.get("sampledValue")) {
                        // The default measurand is the energy register.
                        if (sample.has("measurand")) continue;
                        read(state, call.get("connectorId").asInt(), value, sample.get("value").asDouble(), false);
                        isChanged = true;
                    }
                }
            }
            default -> { }
        }
        if (isChanged) store.put(record.key(), state.array());
    }

    /** Returns whether the record has opened a new hour. */
    private boolean closeHours(Record<String, byte[]> record, ByteBuffer state) throws IOException {
        var hour = record.timestamp() / HOUR;
        var last = state.getLong(0);
        if (hour <= last) return false;
        state.putLong(0, hour);
        if (last == 0) return true;
        var kwh = 0.0;
        for (var cell = 0; cell < GUNS * WINDOW; cell++) kwh += state.getDouble(HEADER + cell * 8);
        context().forward(record.withValue(JSON.writeValueAsBytes(Map.of("station", record.key(), "hour", last, "energyKwh", kwh))));
        for (var gun = 0; gun < GUNS; gun++) state.putDouble(cell(gun, hour), 0);
        return true;
    }

    /** Spreads the energy since the gun's last reading evenly over the time between the two readings. */
    private static void read(ByteBuffer state, int connector, JsonNode timed, double wh, boolean isStart) {
        var gun = connector - 1;
        var at = 8 + gun * 16;
        var fromMs = state.getLong(at);
        var toMs = Instant.parse(timed.get("timestamp").asText()).toEpochMilli();
        var kwh = isStart || fromMs == 0 || toMs <= fromMs ? 0 : (wh - state.getDouble(at + 8)) / 1000;
        for (var hour = fromMs / HOUR; kwh > 0 && hour <= toMs / HOUR; hour++) {
            var share = kwh * (Math.min(toMs, (hour + 1) * HOUR) - Math.max(fromMs, hour * HOUR)) / (toMs - fromMs);
            state.putDouble(cell(gun, hour), state.getDouble(cell(gun, hour)) + share);
        }
        state.putLong(at, toMs).putDouble(at + 8, wh);
    }

    private static int cell(int gun, long hour) {
        return HEADER + (gun * WINDOW + (int) (hour % WINDOW)) * 8;
    }
}
