import { once } from 'node:events';
import { createServer } from 'node:http';
import { Server } from 'socket.io';
import { io as dial } from 'socket.io-client';

export const patience = 60_000;

// start returns a server with one client. The adapter subscribes in the background.
export async function start(url, open, adapter) {
  const http = createServer().listen(0, '127.0.0.1');
  await once(http, 'listening');
  const server = new Server(http, { adapter: adapter(await open(url), await open(url)) });
  const client = dial(`http://127.0.0.1:${http.address().port}`, { transports: ['websocket'], timeout: patience, reconnection: false });
  const heard = [];
  client.on('news', (text) => heard.push(text));
  const [[socket]] = await Promise.all([once(server, 'connection'), new Promise((resolve) => client.once('connect', resolve))]);
  return { server, client, socket, heard };
}
