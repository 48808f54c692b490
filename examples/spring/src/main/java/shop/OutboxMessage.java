package shop;

import jakarta.persistence.Entity;
import jakarta.persistence.GeneratedValue;
import jakarta.persistence.Id;
import jakarta.persistence.Table;
import java.time.Instant;
import java.util.UUID;
import org.springframework.data.repository.CrudRepository;

/** A row in the service's existing outbox table. */
@Entity
@Table(name = "outbox_messages")
public class OutboxMessage {
  @Id @GeneratedValue private UUID id;

  private String type;
  private String customer;
  private String payload;
  private Instant createdAt;
  private Instant sentAt;

  protected OutboxMessage() {}

  public OutboxMessage(String type, String customer, String payload) {
    this.type = type;
    this.customer = customer;
    this.payload = payload;
    this.createdAt = Instant.now();
  }
}

interface OutboxMessageRepository extends CrudRepository<OutboxMessage, UUID> {}
