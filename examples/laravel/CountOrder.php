<?php
declare(strict_types=1);

namespace App\Actions;

use Illuminate\Support\Facades\DB;

/** An idempotent Laravel consumer that counts orders per customer and ignores duplicates. */
final class CountOrder
{
    public function __invoke(string $message): void
    {
        $event = json_decode($message, true, flags: JSON_THROW_ON_ERROR);

        DB::transaction(function () use ($event): void {
            $inserted = DB::table('outbox.inbox_events')->insertOrIgnore([
                'consumer' => 'order-counter',
                'event_id' => $event['id'],
                'replay_id' => $event['replayid'] ?? '',
            ]);
            if ($inserted === 0) return; // Already processed.

            DB::table('customers')->where('name', $event['data']['customer'])->increment('orders');
        }, attempts: 3);
    }
}
