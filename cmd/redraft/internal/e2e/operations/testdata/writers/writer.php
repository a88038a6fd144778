<?php
[, $mode, $key] = $argv;
$ports = array_slice($argv, 3);

// The library leaves it to the application to ask the Sentinels, and to connect.
function master(array $ports): Redis {
    foreach ($ports as $port) {
        try {
            $address = (new RedisSentinel('127.0.0.1', (int) $port))->getMasterAddrByName('mymaster');
        } catch (RedisException $e) {
            continue;
        }
        if ($address) {
            $client = new Redis();
            $client->connect($address[0], (int) $address[1]);
            return $client;
        }
    }
    throw new RedisException('no Sentinel knows the master');
}

// An object does not outlive an error, as it would not outlive a request to a web server.
for ($n = 1, $client = null; ; $n++, usleep(50000)) {
    $began = microtime(true);
    try {
        $client ??= $mode == 'sentinel' ? master($ports) : new RedisCluster(null, array_map(fn($p) => "127.0.0.1:$p", $ports));
        if ($client->sAdd($key, $n) !== false) {
            printf("%d %.3f %.3f\n", $n, $began, microtime(true));
        }
    } catch (RedisException | RedisClusterException $e) {
        fwrite(STDERR, $e->getMessage() . "\n");
        $client = null;
    }
}
