<?php
declare(strict_types=1);

// A worker that counts orders from a RabbitMQ queue using php-amqplib. The relay publishes to the "orders" exchange.
//
//   AMQP_URL=amqp://guest:guest@localhost:5672 DB_DSN='mysql:host=...;dbname=shop;charset=utf8mb4' DB_USER=shop DB_PASSWORD=... \
//     php consume-rabbitmq.php

use PhpAmqpLib\Connection\AMQPConnectionConfig;
use PhpAmqpLib\Connection\AMQPConnectionFactory;
use PhpAmqpLib\Message\AMQPMessage;

require is_file('vendor/autoload.php') ? 'vendor/autoload.php' : 'PhpAmqpLib/autoload.php'; // Composer or Debian package
require __DIR__ . '/place-order.php';
require __DIR__ . '/count-order.php';

$db = new PDO(getenv('DB_DSN'), getenv('DB_USER'), getenv('DB_PASSWORD'));

$url = parse_url(getenv('AMQP_URL'));
$config = new AMQPConnectionConfig();
$config->setIsSecure($url['scheme'] === 'amqps');
if ($config->isSecure()) $config->setSslVerify(true);
$config->setHost($url['host']);
$config->setPort($url['port'] ?? ($config->isSecure() ? 5671 : 5672));
$config->setUser(rawurldecode($url['user'] ?? 'guest'));
$config->setPassword(rawurldecode($url['pass'] ?? 'guest'));
$config->setVhost(rawurldecode(substr($url['path'] ?? '', 1)) ?: '/');
$config->setReadTimeout(60);
$channel = AMQPConnectionFactory::create($config)->channel();

$channel->exchange_declare('orders', 'topic', durable: true, auto_delete: false);
$channel->queue_declare('order-counter', durable: true, auto_delete: false);
$channel->queue_bind('order-counter', 'orders', 'OrderCreated');
$channel->basic_qos(0, 10, false);
echo "Waiting for orders\n";

// An exception stops the worker before it acknowledges the message, so RabbitMQ redelivers it.
$channel->basic_consume('order-counter', callback: function (AMQPMessage $message) use ($db): void {
    transaction($db, fn () => countOrder($db, $message->getBody()));
    $message->ack();
});
$channel->consume();
