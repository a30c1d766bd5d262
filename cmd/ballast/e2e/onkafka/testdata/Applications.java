import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Properties;

import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;

// Applications runs two Streams applications and a share consumer that read the topic "orders". Its
// arguments are a broker and a directory. It prints each new state of a Streams application.
public class Applications {
    public static void main(String[] args) {
        var totals = new StreamsBuilder();
        totals.stream("orders").groupByKey().count();
        start("totals", "streams", totals, args);

        var joins = new StreamsBuilder();
        joins.<String, String>table("orders").join(joins.<String, String>table("customers"), order -> order, (order, customer) -> customer);
        start("joins", "classic", joins, args);

        var settings = Map.<String, Object>of("bootstrap.servers", args[0], "group.id", "packers");
        var packer = new KafkaShareConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
        packer.subscribe(List.of("orders"));
        while (true) {
            packer.poll(Duration.ofSeconds(1));
        }
    }

    static void start(String id, String protocol, StreamsBuilder topology, String[] args) {
        var settings = new Properties();
        settings.put("application.id", id);
        settings.put("group.protocol", protocol);
        settings.put("bootstrap.servers", args[0]);
        settings.put("state.dir", args[1]);
        settings.put("default.key.serde", Serdes.StringSerde.class);
        settings.put("default.value.serde", Serdes.StringSerde.class);
        settings.put("dsl.store.suppliers.class", "org.apache.kafka.streams.state.BuiltInDslStoreSuppliers$InMemoryDslStoreSuppliers");
        settings.put("commit.interval.ms", 200);
        settings.put("metadata.max.age.ms", 1000);
        var streams = new KafkaStreams(topology.build(), settings);
        streams.setStateListener((now, before) -> System.out.println(id + " is " + now));
        streams.start();
    }
}
