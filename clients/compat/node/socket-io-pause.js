// Two Socket.IO servers broadcast 20 messages a second, while the node of one is paused.
// The argument is that node's process ID.
import assert from 'node:assert/strict';
import { setTimeout } from 'node:timers/promises';
import { createAdapter } from '@socket.io/redis-adapter';
import { start } from './socket-io-server.js';
import { connect, finish, urls, waitFor } from './support.js';

const pid = Number(process.argv[2]);
assert.ok(pid > 1, 'the argument must be a process ID');

// A lost connection or a failed PUBLISH ends the script.
const replicas = await Promise.all(urls.map((url) => start(url, connect, createAdapter)));
await waitFor(async () => (await replicas[0].server.of('/').adapter.serverCount()) === 2);

let sent = 0;
async function broadcast(count) {
  for (const end = sent + count; sent < end; sent++) {
    replicas.forEach(({ server }, from) => server.emit('news', [from, sent]));
    await setTimeout(50);
  }
}

await broadcast(10);
process.kill(pid, 'SIGSTOP');
await broadcast(80);
process.kill(pid, 'SIGCONT');
await broadcast(20);

const all = Array.from({ length: sent }, (_, i) => i);
for (const { heard } of replicas) {
  for (const from of replicas.keys()) {
    const numbers = () => heard.filter(([sender]) => sender === from).map(([, number]) => number);
    await waitFor(() => numbers().includes(sent - 1));
    assert.deepEqual(numbers(), all);
  }
}
finish();
