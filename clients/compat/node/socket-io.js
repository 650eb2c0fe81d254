import assert from 'node:assert/strict';
import { createAdapter, createShardedAdapter } from '@socket.io/redis-adapter';
import Redis from 'ioredis5';
import { patience, start } from './socket-io-server.js';
import { connect, finish, urls, waitFor } from './support.js';

// node-redis speaks RESP3, and ioredis 5 RESP2.
const libraries = { 'node-redis': connect, ioredis: (url) => new Redis(url, { connectTimeout: patience }) };

const setups = Object.entries(libraries).flatMap(([key, open]) => [
  { open, adapter: (pub, sub) => createAdapter(pub, sub, { key, requestsTimeout: patience }) },
  { open, adapter: (pub, sub) => createShardedAdapter(pub, sub, { channelPrefix: key }), roomChannel: `${key}#/#room#` },
]);
const referee = await connect(urls[0]);

for (const { open, adapter, roomChannel } of setups) {
  const [a, b] = await Promise.all(urls.map((url) => start(url, open, adapter)));
  await waitFor(async () => (await a.server.of('/').adapter.serverCount()) === 2);

  b.socket.join('room');
  if (roomChannel) {
    // The sharded adapter subscribes to a channel for the room, and does not wait for that.
    await waitFor(async () => (await referee.sendCommand(['PUBSUB', 'SHARDNUMSUB', roomChannel]))[1] === 1);
  }
  a.server.emit('news', 'for all');
  a.server.to('room').emit('news', 'for the room');
  a.server.except('room').emit('news', 'for the others');
  a.server.emit('news', Buffer.from([0, 255]));
  await waitFor(() => a.heard.length >= 3 && b.heard.length >= 3);
  assert.deepEqual(a.heard, ['for all', 'for the others', Buffer.from([0, 255])]);
  assert.deepEqual(b.heard, ['for all', 'for the room', Buffer.from([0, 255])]);

  const long = 'x'.repeat(1_100_000);
  a.server.emit('news', long);
  await waitFor(() => b.heard.at(-1) === long);

  // These wait for as many answers as PUBSUB counts servers.
  const ids = async (operator) => (await operator.fetchSockets()).map(({ id }) => id).sort();
  assert.deepEqual(await ids(b.server), [a.socket.id, b.socket.id].sort());
  assert.deepEqual(await ids(a.server.in('room')), [b.socket.id]);

  b.server.on('double', (n, answer) => answer(2 * n));
  assert.deepEqual(await a.server.serverSideEmitWithAck('double', 21), [42]);

  a.client.on('who', (answer) => answer('a'));
  b.client.on('who', (answer) => answer('b'));
  assert.deepEqual((await b.server.timeout(patience).emitWithAck('who')).sort(), ['a', 'b']);

  a.server.in('room').disconnectSockets();
  await waitFor(() => b.client.disconnected);
  assert.deepEqual(await ids(b.server), [a.socket.id]);
}
finish();
