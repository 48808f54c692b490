<?php
declare(strict_types=1);

namespace App\Actions;

use App\Models\Order;
use Illuminate\Support\Carbon;
use Illuminate\Support\Facades\DB;

/** Writes an order and its events in one transaction using Laravel. */
final class PlaceOrder
{
    public function __invoke(string $customer, string $total): Order
    {
        return DB::transaction(function () use ($customer, $total): Order {
            $order = Order::create(['customer' => $customer, 'total' => $total]);

            $key = "order-{$order->id}";
            $payload = json_encode(['orderId' => $order->id, 'customer' => $customer], JSON_UNESCAPED_UNICODE | JSON_THROW_ON_ERROR);
            $inThreeDays = Carbon::now('UTC')->addDays(3);
            // Write the events last, in a single statement.
            DB::table('outbox.events')->insert([
                ['event_type' => 'OrderCreated', 'aggregate_id' => $order->id, 'ordering_key' => $key, 'available_at' => null, 'payload' => $payload],
                ['event_type' => 'ReviewWanted', 'aggregate_id' => $order->id, 'ordering_key' => null, 'available_at' => $inThreeDays, 'payload' => $payload],
            ]);

            return $order;
        }, attempts: 3); // Retry the whole transaction after a deadlock or lock timeout.
    }
}
