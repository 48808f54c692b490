package shop;

import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Profile;
import org.springframework.kafka.annotation.KafkaListener;
import org.springframework.kafka.listener.DefaultErrorHandler;
import org.springframework.messaging.handler.annotation.Header;
import org.springframework.util.backoff.FixedBackOff;

/** Consumes from Kafka. Start it with SPRING_PROFILES_ACTIVE=kafka and SPRING_KAFKA_BOOTSTRAP_SERVERS. */
@Configuration
@Profile("kafka")
public class OrderListener {
  private final OrderCounter counter;

  OrderListener(OrderCounter counter) {
    this.counter = counter;
  }

  /** The offset is committed after the transaction. If the record is redelivered after a crash, the inbox skips it. */
  @KafkaListener(topics = "orders", groupId = "order-counter", properties = "auto.offset.reset=earliest")
  void onRecord(String cloudEvent, @Header("eventType") String eventType) {
    if (eventType.equals("OrderCreated")) counter.onMessage(cloudEvent);
  }

  /** Spring's default skips a record after ten failures, which would lose events while the database is down. */
  @Bean
  static DefaultErrorHandler retryUntilHandled() {
    return new DefaultErrorHandler(new FixedBackOff(1000, FixedBackOff.UNLIMITED_ATTEMPTS));
  }
}
