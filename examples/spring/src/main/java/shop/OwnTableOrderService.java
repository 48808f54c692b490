package shop;

import org.springframework.stereotype.Service;
import org.springframework.transaction.annotation.Transactional;
import tools.jackson.databind.json.JsonMapper;

/**
 * A service that writes to its existing outbox table and isn't aware of the relay. See own-table.sql
 * for the table definition and the command to adopt it.
 */
@Service
public class OwnTableOrderService {
  record OrderCreated(long orderId, String customer) {}

  private final OrderRepository orders;
  private final OutboxMessageRepository outbox;
  private final JsonMapper json;

  OwnTableOrderService(OrderRepository orders, OutboxMessageRepository outbox, JsonMapper json) {
    this.orders = orders;
    this.outbox = outbox;
    this.json = json;
  }

  @Transactional
  public Order place(String customer) {
    Order order = orders.save(new Order(customer));
    String payload = json.writeValueAsString(new OrderCreated(order.getId(), customer));
    outbox.save(new OutboxMessage("OrderCreated", customer, payload));
    return order;
  }
}
