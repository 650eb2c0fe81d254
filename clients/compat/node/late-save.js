// A slow request reads a session on one instance. It saves the session after a logout on the other.
// The script prints who is logged in then.
import assert from 'node:assert/strict';
import { EventEmitter, once } from 'node:events';
import { startSite } from './site.js';
import { finish, urls } from './support.js';

const [a, b] = await Promise.all(urls.map(startSite));
const events = new EventEmitter();
a.app.get('/slow', async (req, res) => {
  req.session.cart = ['book'];
  events.emit('read');
  await once(events, 'logout');
  req.session.save((err) => res.send(err ? String(err) : 'saved'));
});

const { cookie } = await a.get('/login/alice');
const slow = a.get('/slow', cookie);
await once(events, 'read');
assert.equal((await b.get('/logout', cookie)).text, 'bye');
events.emit('logout');
assert.equal((await slow).text, 'saved');

const { text: user } = await a.get('/me', cookie);
assert.equal((await b.get('/me', cookie)).text, user);
const again = await b.get('/login/alice', cookie);
assert.equal((await a.get('/me', again.cookie ?? cookie)).text, 'alice');
finish(user);
