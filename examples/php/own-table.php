<?php
declare(strict_types=1);

/**
 * A PDO service on MySQL that writes to its existing outbox table and isn't aware of the relay.
 * See own-table.sql for the table definition and the command to adopt it.
 *
 *   $db->beginTransaction();
 *   placeOrderInOwnTable($db, 'Zoë', '19.90');
 *   $db->commit();
 */
function placeOrderInOwnTable(PDO $db, string $customer, string $total): void
{
    $db->prepare('INSERT INTO orders (customer, total) VALUES (?, ?)')->execute([$customer, $total]);

    $event = ['orderId' => (int) $db->lastInsertId(), 'customer' => $customer];
    $db->prepare('INSERT INTO outbox_messages (event_type, customer, payload) VALUES (?, ?, ?)')
        ->execute(['OrderCreated', $customer, json_encode($event, JSON_UNESCAPED_UNICODE | JSON_THROW_ON_ERROR)]);
}
