import java.util.Properties;

import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;

// Scorer is a Streams application with exactly-once, a repartition topic and a store. It counts the values in the topic
// "bids", and prints each count. Its arguments are a secure broker, the file of its authority, and a state directory.
public class Scorer {
    public static void main(String[] args) {
        var topology = new StreamsBuilder();
        topology.<String, String>stream("bids").groupBy((key, value) -> value).count().toStream()
            .peek((value, count) -> System.out.println(value + " has " + count + " bids"));

        var settings = new Properties();
        settings.put("application.id", "scorer");
        settings.put("processing.guarantee", "exactly_once_v2");
        settings.put("bootstrap.servers", args[0]);
        settings.put("security.protocol", "SASL_SSL");
        settings.put("ssl.truststore.type", "PEM");
        settings.put("ssl.truststore.location", args[1]);
        settings.put("sasl.mechanism", "OAUTHBEARER");
        settings.put("sasl.jaas.config", "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required "
            + "unsecuredLoginStringClaim_sub=\"scorer\";");
        settings.put("state.dir", args[2]);
        settings.put("default.key.serde", Serdes.StringSerde.class);
        settings.put("default.value.serde", Serdes.StringSerde.class);
        settings.put("dsl.store.suppliers.class", "org.apache.kafka.streams.state.BuiltInDslStoreSuppliers$InMemoryDslStoreSuppliers");
        settings.put("session.timeout.ms", 6000);
        settings.put("heartbeat.interval.ms", 1000);
        settings.put("repartition.purge.interval.ms", 200);
        new KafkaStreams(topology.build(), settings).start();
    }
}
