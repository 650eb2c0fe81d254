import assert from 'node:assert/strict';
import express from 'express';
import { rateLimit } from 'express-rate-limit';
import { RedisStore } from 'rate-limit-redis';
import { connect, finish, hour, serve, urls } from './support.js';

async function startSite(url) {
  const client = await connect(url);
  const store = new RedisStore({ sendCommand: (...args) => client.sendCommand(args) });
  const app = express();
  app.use(rateLimit({ store, limit: 20, windowMs: hour * 1000, keyGenerator: () => 'alice' }));
  app.get('/', (req, res) => res.send('hello'));
  return { client, store, get: await serve(app) };
}
const [a, b] = await Promise.all(urls.map(startSite));

const responses = await Promise.all(Array.from({ length: 60 }, (_, i) => (i % 2 ? a : b).get('/')));
assert.deepEqual(responses.map((r) => r.status).sort(), [...Array(20).fill(200), ...Array(40).fill(429)]);
await a.store.decrement('alice');
assert.equal((await b.store.get('alice')).totalHits, 59);

// A node that restarts has no scripts. The store loads them again.
await a.client.scriptFlush();
await b.store.resetKey('alice');
assert.equal((await a.get('/')).status, 200);
assert.equal((await a.store.get('alice')).totalHits, 1);
finish();
