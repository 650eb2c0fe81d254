<?php

// PHP's sessions with locking. Usage: session.php REDIS_A|REDIS_B count N|read|destroy|keys

declare(strict_types=1);

// PHP only warns if it cannot take or release a lock.
error_reporting(E_ALL);
set_error_handler(function (int $level, string $message): never {
    fwrite(STDERR, "$message\n");
    exit(1);
});

$node = parse_url(getenv($argv[1]));
ini_set('session.save_handler', 'redis');
ini_set('session.save_path', "tcp://{$node['host']}:{$node['port']}?auth={$node['pass']}");
ini_set('session.use_cookies', '0');
ini_set('redis.session.locking_enabled', '1');
ini_set('redis.session.lock_expire', '3600');
ini_set('redis.session.lock_retries', '-1');
ini_set('redis.session.lock_wait_time', '5000');

// request opens the session, and returns its count.
function request(): int
{
    session_id('visitor');
    session_start();
    return $_SESSION['count'] ?? 0;
}

switch ($argv[2]) {
    case 'count':
        for ($i = 0; $i < (int) $argv[3]; $i++) {
            $count = request();
            $_SESSION['count'] = $count + 1;
            session_write_close();
        }
        echo 'ok';
        break;
    case 'read':
        $count = request();
        session_write_close();
        echo $count;
        break;
    case 'destroy':
        request();
        echo session_destroy() ? 'ok' : 'failed';
        break;
    case 'keys':
        $redis = new Redis();
        $redis->connect($node['host'], $node['port']);
        $redis->auth($node['pass']);
        echo implode(' ', $redis->keys('*'));
        break;
}
