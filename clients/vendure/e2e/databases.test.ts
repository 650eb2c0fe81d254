import { after, before, describe, it } from 'node:test';

import { testRaces } from './cases/buyers';
import { testPermissions } from './cases/permissions';
import { MariaDB, sqlite } from './harness/databases';
import { testSessions } from './harness/sessions';
import { Shop } from './harness/shop';
import { isLong } from './harness/until';
import { Visitor } from './harness/visitor';

const options = { skip: !isLong && 'needs PEERCACHE_TESTS=long' };

describe('two servers with the plugin on MariaDB', options, () => {
    const shop = new Shop(new MariaDB());
    const a = shop.add('a', 'server');
    const b = shop.add('b', 'server');
    shop.instances.forEach(instance => instance.use({ plugin: {} }));
    before(() => shop.start());
    after(() => shop.stop());

    testSessions(shop, a, b);
    testPermissions(shop, a, b);
    testRaces(shop, a, b);
    it('a buyer pays', () => new Visitor(shop).buy([a, b]));
});

describe('a server with the plugin on SQLite', options, () => {
    const shop = new Shop(sqlite);
    const a = shop.add('a', 'server');
    a.use({ plugin: {} });
    before(() => shop.start());
    after(() => shop.stop());

    it('a buyer pays', () => new Visitor(shop).buy([a]));

    it('a login is cached, and its logout holds against a slow request', async () => {
        const login = await shop.newLogin(a);
        await shop.assertCached(a, login);
        const other = await shop.logIn(a, login.user); // the gate would hold a logout with the same token
        const resume = await shop.holdRead(a, login);
        await shop.logOut(a, other);
        await resume();
        await shop.assertRejected(a, login);
    });
});
