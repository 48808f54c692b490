package shop;

import org.springframework.boot.CommandLineRunner;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Profile;
import org.springframework.transaction.support.TransactionTemplate;

@SpringBootApplication
public class Shop {
  public static void main(String[] args) {
    SpringApplication.run(Shop.class, args);
  }

  /** Consumes the messages passed as arguments, or places an order if there are none. */
  @Bean
  @Profile("default")
  CommandLineRunner run(OrderService orders, OrderCounter counter, TransactionTemplate transaction) {
    return messages -> {
      for (String body : messages) counter.onMessage(body);
      if (messages.length > 0) return;

      orders.place("Zoë 📦");
      try {
        transaction.executeWithoutResult(
            tx -> {
              orders.place("Zoë 📦");
              throw new IllegalStateException("the card was refused");
            });
      } catch (IllegalStateException refused) {
        // Both the order and its event were rolled back.
      }
    };
  }
}
