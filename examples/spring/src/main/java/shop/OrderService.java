package shop;

import org.springframework.jdbc.core.simple.JdbcClient;
import org.springframework.stereotype.Service;
import org.springframework.transaction.annotation.Transactional;
import tools.jackson.databind.json.JsonMapper;

/** Writes an order and its event in one transaction, using JPA for the order and a plain INSERT for the event. */
@Service
public class OrderService {
  record OrderCreated(long orderId, String customer) {}

  private final OrderRepository orders;
  private final JdbcClient jdbc;
  private final JsonMapper json;

  OrderService(OrderRepository orders, JdbcClient jdbc, JsonMapper json) {
    this.orders = orders;
    this.jdbc = jdbc;
    this.json = json;
  }

  @Transactional
  public Order place(String customer) {
    Order order = orders.save(new Order(customer));
    // Write the event last because its ordering key stays locked until the commit.
    jdbc.sql("INSERT INTO outbox.events (event_type, aggregate_id, ordering_key, payload) VALUES (?, ?, ?, ?)")
        .params(
            "OrderCreated",
            "order-" + order.getId(),
            "order-" + order.getId(),
            json.writeValueAsString(new OrderCreated(order.getId(), customer)))
        .update();
    return order;
  }
}
