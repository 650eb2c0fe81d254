import { RedisStore } from 'connect-redis';
import express from 'express';
import session from 'express-session';
import { connect, hour, serve } from './support.js';

// startSite starts one instance of an Express app with logins.
export async function startSite(url) {
  const client = await connect(url);
  const store = new RedisStore({ client });
  const app = express();
  app.use(session({ store, secret: 'test', resave: false, saveUninitialized: false, cookie: { maxAge: hour * 1000 } }));
  app.get('/login/:user', (req, res) => {
    req.session.user = req.params.user;
    res.send(req.sessionID);
  });
  app.get('/me', (req, res) => res.send(req.session.user ?? 'nobody'));
  app.get('/logout', (req, res, next) => req.session.destroy((err) => (err ? next(err) : res.send('bye'))));
  return { app, client, store, get: await serve(app) };
}
