<?php

// Prints the code of each exception of phpredis, or else the result. Usage: errors.php REDIS_A|REDIS_B METHOD...

declare(strict_types=1);

$node = parse_url(getenv($argv[1]));
$redis = new Redis();
$redis->connect($node['host'], $node['port']);
$redis->auth($node['pass']);

$calls = [
    'get' => fn () => $redis->get('k'),
    'incr' => fn () => $redis->incr('k'),
    'del' => fn () => $redis->del('k'),
    'mget' => fn () => $redis->mGet(['a', 'b']),
    'hgetall' => fn () => $redis->hGetAll('k'),
    'smembers' => fn () => $redis->sMembers('k'),
    'last-error' => fn () => strtok($redis->getLastError() ?? 'none', ' '),
    'clear-error' => fn () => $redis->clearLastError(),
    'scan' => function () use ($redis) {
        $cursor = null;
        return [$redis->scan($cursor), $cursor];
    },
    'raw-scan' => fn () => $redis->rawCommand('SCAN', '0'),
    'llen' => fn () => $redis->lLen('k'),
    'watch-two' => fn () => $redis->watch(['a', 'b']),
    'tag' => fn () => $redis->zAdd('tag', ['NX'], -1, 'page'),
    'large' => fn () => $redis->set('k', str_repeat('v', 2 << 20)),
    'deleted' => fn () => [$redis->del('sess:k'), $redis->incr('sess:k')],
    'endless' => fn () => $redis->eval('while true do end'),
    'lpush-in-script' => fn () => $redis->eval("return redis.call('lpush', KEYS[1], 'm')", ['k'], 1),
];
$results = [];
foreach (array_slice($argv, 2) as $name) {
    try {
        $results[] = json_encode($calls[$name]());
    } catch (RedisException $e) {
        $results[] = strtok($e->getMessage(), ' ');
    }
}
echo implode(' ', $results);
