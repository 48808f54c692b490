<?php
declare(strict_types=1);

// A service that places one order by one of the examples: php service.php pdo|laravel <example> <connection as JSON> <customer> [fail]
// "fail": something goes wrong after the events were written.
// Or a consumer that gets a message: php service.php pdo|laravel <example> <connection as JSON> <message> consume

namespace App\Models {
    require_once 'Illuminate/Database/autoload.php';

    final class Order extends \Illuminate\Database\Eloquent\Model
    {
        public $timestamps = false;
        protected $guarded = [];
    }
}

namespace {
    use App\Actions\CountOrder;
    use App\Actions\PlaceOrder;
    use Illuminate\Database\Capsule\Manager;
    use Illuminate\Support\Facades\DB;
    use Illuminate\Support\Facades\Facade;

    date_default_timezone_set('Asia/Tokyo'); // a service need not live in UTC
    [, $kind, $example, $connection, $customer] = $argv;
    require $example;
    $to = json_decode($connection, true, flags: JSON_THROW_ON_ERROR);
    $end = fn () => ($argv[5] ?? '') === 'fail' ? throw new RuntimeException('the card was refused') : null;

    $consumes = ($argv[5] ?? '') === 'consume';

    if ($kind === 'pdo') {
        $to += ['driver' => 'mysql'];
        $charset = $to['driver'] === 'mysql' ? ';charset=utf8mb4' : '';
        $dsn = "{$to['driver']}:host={$to['host']};port={$to['port']};dbname={$to['database']}$charset";
        $db = new PDO($dsn, $to['username'], $to['password']);
        if ($consumes) require __DIR__ . '/../../../../examples/php/place-order.php';
        transaction($db, function () use ($db, $customer, $end, $consumes): void {
            if ($consumes) countOrder($db, $customer);
            else placeOrder($db, random_int(1, 1_000_000_000), $customer, '19.90');
            $end();
        });
    } else {
        // what an application of Laravel does at its start
        $manager = new Manager();
        $manager->addConnection($to + ['driver' => 'mysql', 'charset' => 'utf8mb4']);
        $manager->bootEloquent();
        $manager->getContainer()->instance('db', $manager->getDatabaseManager());
        Facade::setFacadeApplication($manager->getContainer());
        $work = fn () => $consumes ? (new CountOrder())($customer) : (new PlaceOrder())($customer, '19.90');
        ($argv[5] ?? '') === 'fail' ? DB::transaction(fn () => [$work(), $end()]) : $work();
    }
}
