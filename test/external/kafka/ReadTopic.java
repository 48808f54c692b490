import java.time.Duration;
import java.util.Base64;
import java.util.Map;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.internals.BuiltInPartitioner;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;

/**
 * Takes the servers, a topic and a number of records. For each record it prints its partition, the partition that Java's producer
 * would choose, its offset, and then its key, value and content type in Base64.
 */
public class ReadTopic {
  public static void main(String[] args) {
    var bytes = new ByteArrayDeserializer();
    var base64 = Base64.getEncoder();
    try (var consumer = new KafkaConsumer<>(Map.<String, Object>of("bootstrap.servers", args[0]), bytes, bytes)) {
      var partitions = consumer.partitionsFor(args[1]).stream().map(one -> new TopicPartition(args[1], one.partition())).toList();
      consumer.assign(partitions);
      consumer.seekToBeginning(partitions);
      for (int left = Integer.parseInt(args[2]); left > 0; ) {
        for (var record : consumer.poll(Duration.ofSeconds(1))) {
          left--;
          System.out.printf(
              "%d %d %d %s %s %s%n",
              record.partition(),
              BuiltInPartitioner.partitionForKey(record.key(), partitions.size()),
              record.offset(),
              base64.encodeToString(record.key()),
              base64.encodeToString(record.value()),
              base64.encodeToString(record.headers().lastHeader("content-type").value()));
        }
      }
    }
  }
}
