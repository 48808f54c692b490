<?php
declare(strict_types=1);

/**
 * Writes an order and its events in one transaction using PDO, on MySQL or PostgreSQL.
 *
 *   $db = new PDO('mysql:host=...;dbname=shop;charset=utf8mb4', $user, $password);
 *   transaction($db, fn () => placeOrder($db, 42, 'Zoë', '19.90'));
 */
function placeOrder(PDO $db, int $id, string $customer, string $total): void
{
    $db->prepare('INSERT INTO orders (id, customer, total) VALUES (?, ?, ?)')->execute([$id, $customer, $total]);

    $payload = json_encode(['orderId' => $id, 'customer' => $customer], JSON_UNESCAPED_UNICODE | JSON_THROW_ON_ERROR);
    $inThreeDays = gmdate('Y-m-d H:i:s', time() + 3 * 86400); // UTC. On PostgreSQL, include the offset: 'Y-m-d H:i:s+00'
    // Write the events last, in a single statement.
    $db->prepare('INSERT INTO outbox.events (event_type, aggregate_id, ordering_key, available_at, payload)
                  VALUES (?, ?, ?, ?, ?), (?, ?, ?, ?, ?)')
        ->execute(['OrderCreated', $id, "order-$id", null, $payload, 'ReviewWanted', $id, null, $inThreeDays, $payload]);
}

/** Runs $work in a transaction and retries it if it conflicts with another transaction. */
function transaction(PDO $db, callable $work, int $attempts = 3): mixed
{
    for ($attempt = 1; ; $attempt++) {
        $db->beginTransaction();
        try {
            $result = $work();
            $db->commit();
            return $result;
        } catch (Throwable $error) {
            if ($db->inTransaction()) $db->rollBack(); // This also discards the events, so they're never published.
            [$state, $code] = $error instanceof PDOException ? $error->errorInfo : ['', 0];
            $inTheWay = str_starts_with($state, '40') || $code === 1205; // Deadlock, serialization failure or MySQL lock timeout
            if (!$inTheWay || $attempt === $attempts) throw $error;
        }
    }
}
