// What the scripts share. Each script prints "ok" at its end, and throws if something is wrong.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { setTimeout } from 'node:timers/promises';
import { createClient } from 'redis';

export const urls = [process.env.REDIS_A, process.env.REDIS_B];
assert.ok(urls.every(Boolean), 'REDIS_A and REDIS_B must be set');

export const hour = 3600;

// A client has no listener for errors, so a lost connection ends the script.
export function connect(url) {
  return createClient({ url, socket: { connectTimeout: 60_000 }, commandOptions: { timeout: 60_000 } }).connect();
}

// The Go test ends a script that waits too long.
export async function waitFor(condition) {
  while (!(await condition())) await setTimeout(20);
}

// assertLifetime checks a time to live in seconds. The test may have taken some minutes of it.
export function assertLifetime(left, given) {
  assert.ok(left <= given && left > given - 600, `${left} s are left of ${given} s`);
}

// serve starts an Express app, and returns a function that sends it a request.
export async function serve(app) {
  const server = app.listen(0, '127.0.0.1');
  await once(server, 'listening');
  return async (path, cookie = '') => {
    const response = await fetch(`http://127.0.0.1:${server.address().port}${path}`, {
      headers: { cookie, connection: 'close' },
    });
    return {
      status: response.status,
      text: await response.text(),
      cookie: response.headers.getSetCookie()[0]?.split(';')[0],
    };
  };
}

export function finish(result = 'ok') {
  process.stdout.write(`${result}\n`, () => process.exit());
}
