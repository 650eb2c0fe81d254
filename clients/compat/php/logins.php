<?php

// Requests of a site with logins. Usage: logins.php REDIS_A|REDIS_B login|logout|whoami FIRST LAST
// The users FIRST to LAST make one request each. whoami prints those who are logged in.

declare(strict_types=1);

error_reporting(E_ALL);
set_error_handler(function (int $level, string $message): never {
    fwrite(STDERR, "$message\n");
    exit(1);
});

$node = parse_url(getenv($argv[1]));
ini_set('session.save_handler', 'redis');
ini_set('session.save_path', "tcp://{$node['host']}:{$node['port']}?auth={$node['pass']}");
ini_set('session.use_cookies', '0');

$known = [];
foreach (range((int) $argv[3], (int) $argv[4]) as $user) {
    session_id("cookie$user");
    session_start();
    if (($_SESSION['user'] ?? null) === $user) {
        $known[] = $user;
    }
    switch ($argv[2]) {
        case 'login':
            $_SESSION['user'] = $user;
            session_write_close();
            break;
        case 'logout':
            session_destroy();
            break;
        default:
            session_abort();
    }
}
echo $argv[2] === 'whoami' ? implode(' ', $known) : 'ok';
