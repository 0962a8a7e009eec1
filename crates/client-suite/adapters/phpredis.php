<?php
// Adapter for RedisCluster of the PHP extension phpredis. That class has no pipelines, and leaves it to the application
// to subscribe again. The adapter needs PHP 7.4 or later, and was tried with phpredis 5.3.7.
//
// Install: pecl install redis, or apt install php-cli php-redis
// Run:     rcsim test-client -- php phpredis.php

declare(strict_types=1);
ini_set('display_errors', 'stderr');

function connect(array $request): RedisCluster
{
    $seeds = array_map(fn (array $seed) => "$seed[host]:$seed[port]", $request['seeds']);
    $client = new RedisCluster(null, $seeds, $request['timeout_ms'] / 1000, $request['timeout_ms'] / 1000);
    if ($request['replicas']) {
        $client->setOption(RedisCluster::OPT_SLAVE_FAILOVER, RedisCluster::FAILOVER_DISTRIBUTE_SLAVES);
    }
    return $client;
}

function call(RedisCluster $client, array $args)
{
    return $args[0] === 'GET' ? $client->get($args[1]) : $client->incrBy($args[1], (int) $args[2]);
}

function perform(RedisCluster $client, array $request)
{
    switch ($request['op']) {
        case 'command':
            return call($client, $request['args']);
        case 'transaction':
            try {
                return array_reduce($request['commands'], 'call', $client->multi())->exec();
            } finally {
                // After an exception the client would go on queueing.
                if ($client->getMode() === Redis::MULTI) {
                    $client->discard();
                }
            }
        case 'script':
            return $client->eval($request['script'], [$request['key'], $request['arg']], 1);
        case 'blpop':
            $popped = $client->blPop([$request['key']], $request['seconds']);
            return $popped === [] ? null : $popped;
        case 'scan':
            $keys = [];
            foreach ($client->_masters() as $master) {
                $cursor = null;
                do {
                    array_push($keys, ...($client->scan($cursor, $master, $request['match']) ?: []));
                } while ($cursor);
            }
            return $keys;
        default:
            $client->close();
            return null;
    }
}

/** The library returns false for an error reply, and also for a key that does not exist. */
function checked(RedisCluster $client, array $request)
{
    $client->clearLastError();
    $result = perform($client, $request);
    if ($result === false && ($client->getLastError() !== null || ($request['args'][0] ?? null) !== 'GET')) {
        throw new RuntimeException($client->getLastError() ?? 'the library returned false');
    }
    $failed = ['error' => $client->getLastError() ?? 'the library returned false'];
    return is_array($result) ? array_map(fn ($reply) => $reply === false ? $failed : $reply, $result)
        : ($result === false ? null : $result);
}

echo json_encode([
    'client' => 'phpredis',
    'version' => phpversion('redis'),
    'workloads' => ['commands', 'replica-reads', 'transactions', 'scripts', 'blocking-reads', 'scans'],
    'concurrent' => false,
]), "\n";
while ($line = fgets(STDIN)) {
    $request = json_decode($line, true);
    try {
        $client = $request['op'] === 'connect' ? connect($request) : $client;
        $answer = ['result' => $request['op'] === 'connect' ? null : checked($client, $request)];
    } catch (Exception $error) {
        $answer = ['error' => get_class($error) . ': ' . $error->getMessage(), 'traceback' => $error->getTraceAsString()];
    }
    echo json_encode(['id' => $request['id']] + $answer), "\n";
}
