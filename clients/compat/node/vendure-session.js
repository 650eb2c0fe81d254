// Sends what the Redis strategy in Vendure's documentation sends: set TOKEN JSON, get TOKEN or delete TOKEN.
import Redis from 'ioredis5';
import { finish, hour, urls } from './support.js';

const [call, token, json] = process.argv.slice(2);
const [a, b] = urls.map((url) => new Redis(url, { connectTimeout: 60_000 }));
const key = `vendure-session-cache:${token}`;
const calls = {
  set: () => a.set(key, json, 'EX', hour),
  get: () => b.get(key),
  delete: () => b.del(key),
};
finish(await calls[call]());
