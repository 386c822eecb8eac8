<?php
// Writes one key for redis_failover_test.py. The arguments are the hosts of the sentinels.
require "Predis/autoload.php";

$sentinels = array_map(fn ($host) => "tcp://$host:6379?timeout=10", array_slice($argv, 1));
$client = new Predis\Client($sentinels, ["replication" => "sentinel", "service" => "kv"]);
echo $client->set("k", "v"), "\n";
