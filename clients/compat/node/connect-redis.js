import assert from 'node:assert/strict';
import { startSite } from './site.js';
import { assertLifetime, finish, hour, urls } from './support.js';

const [a, b] = await Promise.all(urls.map(startSite));
assert.equal((await a.client.sendCommand(['HELLO'])).proto, 3);

const { text: id, cookie } = await a.get('/login/alice');
assert.equal((await b.get('/me', cookie)).text, 'alice');
assertLifetime(await b.client.ttl(`sess:${id}`), hour);

// A request that changes nothing touches the session.
assert.equal(await a.client.expire(`sess:${id}`, 5 * hour), 1);
await b.get('/me', cookie);
assertLifetime(await a.client.ttl(`sess:${id}`), hour);

assert.equal((await b.get('/logout', cookie)).text, 'bye');
assert.equal((await a.get('/me', cookie)).text, 'nobody');
await a.store.touch(id, {});
assert.equal(await b.store.length(), 0);

// The store scans 100 keys at a time.
const users = Array.from({ length: 250 }, (_, i) => `user${i}`).sort();
await Promise.all(users.map((user) => a.store.set(user, { user })));
await a.client.set('other', 'stays');
assert.equal(await b.store.length(), users.length);
assert.deepEqual((await b.store.ids()).sort(), users);
assert.deepEqual((await b.store.all()).map((s) => s.user).sort(), users);
await b.store.clear();
assert.equal(await a.store.length(), 0);
assert.equal(await a.client.get('other'), 'stays');
finish();
