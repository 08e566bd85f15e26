import java.io.IOException;
import java.io.OutputStream;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import org.apache.kafka.clients.producer.ProducerConfig;
import org.apache.kafka.streams.CloseOptions;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsConfig;
import org.apache.kafka.streams.Topology;

/** The command line of a Kafka Streams job: SERVERS APPLICATION-ID INPUT-TOPIC OUTPUT-TOPIC PROCESSING-GUARANTEE [KEY=VALUE]... */
record Job(String servers, String id, String input, String output, String guarantee, List<String> overrides) {
    static Job of(String[] args) {
        return new Job(args[0], args[1], args[2], args[3], args[4], List.of(args).subList(5, args.length));
    }

    /** Runs the topology until standard input ends, so that the job cannot outlive the benchmark. */
    void run(Topology topology, Map<String, Object> settings) throws IOException {
        var properties = new Properties();
        properties.put(StreamsConfig.BOOTSTRAP_SERVERS_CONFIG, servers);
        properties.put(StreamsConfig.APPLICATION_ID_CONFIG, id);
        properties.put(StreamsConfig.COMMIT_INTERVAL_MS_CONFIG, 1_000);
        properties.put(StreamsConfig.PROCESSING_GUARANTEE_CONFIG, guarantee);
        // With the default of 10 seconds, a slow start could abort a transaction, and the job would process its records again.
        properties.put(StreamsConfig.producerPrefix(ProducerConfig.TRANSACTION_TIMEOUT_CONFIG), 60_000);
        properties.putAll(settings);
        for (var override : overrides) {
            var parts = override.split("=", 2);
            properties.put(parts[0], parts[1]);
        }
        var streams = new KafkaStreams(topology, properties);
        streams.setUncaughtExceptionHandler(failure -> {
            // The benchmark reports only the last line of the output.
            System.err.println(failure + ", caused by " + failure.getCause());
            Runtime.getRuntime().halt(1);
            return null;
        });
        streams.start();
        System.in.transferTo(OutputStream.nullOutputStream());
        // The benchmark can delete the consumer group only if the group has no members.
        streams.close(CloseOptions.groupMembershipOperation(CloseOptions.GroupMembershipOperation.LEAVE_GROUP));
    }
}
