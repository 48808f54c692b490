<?php
declare(strict_types=1);

/**
 * An idempotent PDO consumer that counts orders per customer and ignores duplicates.
 *
 *   transaction($db, fn () => countOrder($db, $message)); // transaction() is defined in place-order.php
 */
function countOrder(PDO $db, string $message): void
{
    $event = json_decode($message, true, flags: JSON_THROW_ON_ERROR);
    $into = 'INTO outbox.inbox_events (consumer, event_id, replay_id) VALUES (?, ?, ?)';
    $isMysql = $db->getAttribute(PDO::ATTR_DRIVER_NAME) === 'mysql';
    $firstTime = $db->prepare($isMysql ? "INSERT IGNORE $into" : "INSERT $into ON CONFLICT DO NOTHING");
    $firstTime->execute(['order-counter', $event['id'], $event['replayid'] ?? '']);
    if ($firstTime->rowCount() === 0) return;

    $db->prepare('UPDATE customers SET orders = orders + 1 WHERE name = ?')->execute([$event['data']['customer']]);
}
