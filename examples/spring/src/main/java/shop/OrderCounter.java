package shop;

import org.springframework.jdbc.core.simple.JdbcClient;
import org.springframework.stereotype.Service;
import org.springframework.transaction.annotation.Transactional;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;

/** An idempotent consumer that counts orders per customer and ignores duplicates. */
@Service
public class OrderCounter {
  private final JdbcClient jdbc;
  private final JsonMapper json;

  OrderCounter(JdbcClient jdbc, JsonMapper json) {
    this.jdbc = jdbc;
    this.json = json;
  }

  /** With Spring Cloud AWS, annotate this method with {@code @SqsListener("orders")}. */
  @Transactional
  public void onMessage(String body) {
    JsonNode event = json.readTree(body);
    int first =
        jdbc.sql("INSERT INTO outbox.inbox_events (consumer, event_id, replay_id) VALUES (?, ?, ?)"
                + " ON CONFLICT DO NOTHING")
            .params("order-counter", event.path("id").asString(), event.path("replayid").asString(""))
            .update();
    if (first == 0) return; // Already processed.

    jdbc.sql("UPDATE customers SET orders = orders + 1 WHERE name = ?")
        .param(event.path("data").path("customer").asString())
        .update();
  }
}
