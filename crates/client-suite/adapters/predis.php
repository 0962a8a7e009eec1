<?php
// Adapter for Predis, 1.1 and later. It has no workloads for transactions, reads from replicas and pub/sub, which these
// releases do not all support in a cluster.
//
// Install: composer require predis/predis, or apt install php-cli php-predis
// Run:     rcsim test-client -- php predis.php

declare(strict_types=1);
ini_set('display_errors', 'stderr');
require is_file('vendor/autoload.php') ? 'vendor/autoload.php' : 'Predis/autoload.php';

use Predis\Client;
use Predis\Collection\Iterator\Keyspace;

/** The library's script helper, which sends EVALSHA, and EVAL after NOSCRIPT. */
class Script extends Predis\Command\ScriptCommand
{
    public static string $text;

    public function getScript()
    {
        return self::$text;
    }

    protected function getKeysCount()
    {
        return 1;
    }
}

function connect(array $request): Client
{
    $timeouts = ['timeout' => $request['timeout_ms'] / 1000, 'read_write_timeout' => $request['timeout_ms'] / 1000];
    $seeds = array_map(fn (array $seed) => ['host' => $seed['host'], 'port' => $seed['port']] + $timeouts, $request['seeds']);
    return new Client($seeds, ['cluster' => 'redis', 'parameters' => $timeouts]);
}

function call(object $target, array $args)
{
    return $target->{strtolower($args[0])}(...array_slice($args, 1));
}

function perform(Client $client, array $request)
{
    switch ($request['op']) {
        case 'command':
            return call($client, $request['args']);
        case 'pipeline':
            return array_reduce($request['commands'], 'call', $client->pipeline())->execute();
        case 'script':
            Script::$text = $request['script'];
            $script = new Script();
            $script->setArguments([$request['key'], $request['arg']]);
            return $client->executeCommand($script);
        case 'blpop':
            return $client->blpop([$request['key']], $request['seconds']);
        case 'scan':
            $keys = [];
            foreach ($client as $node) {
                array_push($keys, ...new Keyspace($node, $request['match']));
            }
            return $keys;
        case 'close':
            $client->disconnect();
    }
    return null;
}

echo json_encode([
    'client' => 'Predis',
    'version' => Client::VERSION,
    'workloads' => ['commands', 'pipelines', 'scripts', 'blocking-reads', 'scans'],
    'concurrent' => false,
    'resends' => true, // see the comments on setRetryLimit and retryCommandOnFailure in its RedisCluster
]), "\n";
while ($line = fgets(STDIN)) {
    $request = json_decode($line, true);
    try {
        $client = $request['op'] === 'connect' ? connect($request) : $client;
        $answer = ['result' => perform($client, $request)];
    } catch (Exception $error) {
        $answer = ['error' => get_class($error) . ': ' . $error->getMessage(), 'traceback' => $error->getTraceAsString()];
    }
    echo json_encode(['id' => $request['id']] + $answer), "\n";
}
