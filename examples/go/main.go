// Writes an order and its event in one PostgreSQL transaction using database/sql.
//
//	DATABASE_URL=postgres://... go run .
package main

import (
	"context"
	"database/sql"
	"encoding/json"
	"fmt"
	"log"
	"os"

	_ "github.com/jackc/pgx/v5/stdlib"
)

// OrderCreated is the payload for the OrderCreated event.
type OrderCreated struct {
	OrderID  int64  `json:"orderId"`
	Customer string `json:"customer"`
}

// PlaceOrder writes the order and its event. Both take effect when tx commits.
func PlaceOrder(ctx context.Context, tx *sql.Tx, customer string) error {
	order := OrderCreated{Customer: customer}
	err := tx.QueryRowContext(ctx, `INSERT INTO orders (customer) VALUES ($1) RETURNING id`, customer).Scan(&order.OrderID)
	if err != nil {
		return err
	}
	payload, err := json.Marshal(order)
	if err != nil {
		return err
	}
	// Write the event last because its ordering key stays locked until the commit.
	key := fmt.Sprintf("order-%d", order.OrderID)
	_, err = tx.ExecContext(ctx,
		`INSERT INTO outbox.events (event_type, aggregate_id, ordering_key, payload) VALUES ($1, $2, $3, $4)`,
		"OrderCreated", key, key, string(payload)) // A []byte would be sent as bytea.
	return err
}

func main() {
	ctx := context.Background()
	db, err := sql.Open("pgx", os.Getenv("DATABASE_URL"))
	if err != nil {
		log.Fatal(err)
	}
	defer db.Close()

	for _, cardIsGood := range []bool{true, false} {
		tx, err := db.BeginTx(ctx, nil)
		if err != nil {
			log.Fatal(err)
		}
		if err := PlaceOrder(ctx, tx, "Zoë 📦"); err != nil {
			log.Fatal(err)
		}
		if cardIsGood {
			err = tx.Commit()
		} else {
			err = tx.Rollback() // Discards both the order and its event.
		}
		if err != nil {
			log.Fatal(err)
		}
	}
}
