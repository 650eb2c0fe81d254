<?php

// Uses Symfony's lock and rate limiter. Usage: symfony.php locks, or symfony.php consume REDIS_A|REDIS_B POLICY

declare(strict_types=1);

use Symfony\Component\Cache\Adapter\RedisAdapter;
use Symfony\Component\Lock\Exception\LockExpiredException;
use Symfony\Component\Lock\LockFactory;
use Symfony\Component\Lock\Store\RedisStore;
use Symfony\Component\RateLimiter\RateLimiterFactory;
use Symfony\Component\RateLimiter\Storage\CacheStorage;

foreach (['Cache', 'Lock', 'RateLimiter'] as $component) {
    require "Symfony/Component/$component/autoload.php";
}

function connect(string $node): Redis
{
    return RedisAdapter::createConnection(getenv($node));
}

function check(bool $holds, string $what): void
{
    if (!$holds) {
        throw new LogicException("not true: $what");
    }
}

function locks(): string
{
    [$a, $b] = array_map(
        fn ($node) => (new LockFactory(new RedisStore(connect($node))))->createLock('invoice', 3600, false),
        ['REDIS_A', 'REDIS_B'],
    );
    check($a->acquire() && $a->isAcquired(), 'a free lock is taken');
    check(!$b->acquire() && !$b->acquireRead() && !$b->isAcquired(), 'the other node sees the lock');
    $a->refresh(7200);
    check(connect('REDIS_B')->ttl('invoice') > 3600, 'a refresh extends the key');
    $a->release();
    check($b->acquireRead() && $a->acquireRead(), 'readers share the lock');
    check(!$a->acquire(), 'a reader keeps a writer out');
    $b->release();
    check($a->acquire(), 'the last reader may write');
    try {
        $a->refresh(0.1);
    } catch (LockExpiredException) {
        // On a busy machine the call takes longer than that.
    }
    check($b->acquire(true), 'a lock that has expired is free');
    $b->release();
    check(connect('REDIS_A')->exists('invoice') === 0, 'no key is left');
    return 'ok';
}

// Returns how many of 10 requests were accepted. All processes together may make 25.
function consume(string $node, string $policy): int
{
    $redis = connect($node);
    $period = $policy === 'token_bucket' ? ['rate' => ['interval' => '1 day']] : ['interval' => '1 day'];
    $factory = new RateLimiterFactory(
        ['id' => $policy, 'policy' => $policy, 'limit' => 25] + $period,
        new CacheStorage(new RedisAdapter($redis)),
        new LockFactory(new RedisStore($redis)),
    );
    $limiter = $factory->create('alice');
    return count(array_filter(range(1, 10), fn () => $limiter->consume()->isAccepted()));
}

echo $argv[1] === 'locks' ? locks() : consume($argv[2], $argv[3]);
