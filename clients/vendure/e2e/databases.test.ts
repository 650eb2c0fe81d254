import { after, before, describe, it } from 'node:test';

import { testRaces } from './cases/buyers';
import { testHungNode } from './cases/hangs';
import { testPermissions } from './cases/permissions';
import { testLostCommits, testManyLogouts, testOldSnapshot, testScript, testTransactions } from './cases/transactions';
import { MariaDB, sqlite } from './harness/databases';
import { Postgres } from './harness/postgres';
import { testSessions } from './harness/sessions';
import { Shop } from './harness/shop';
import { longOnly } from './harness/until';
import { Visitor } from './harness/visitor';

// MariaDB reads from snapshots by default, and PostgreSQL can be told to.
const databases = [
    { name: 'MariaDB', Database: MariaDB, snapshots: {} },
    { name: 'PostgreSQL', Database: Postgres, snapshots: { options: '-c default_transaction_isolation=serializable' } },
];

for (const { name, Database, snapshots } of databases) {
    describe(`two servers and a worker with the plugin on ${name}, with pools of 2`, longOnly, () => {
        const shop = new Shop(new Database());
        const a = shop.add('a', 'server', { poolSize: 2 });
        const b = shop.add('b', 'server', { poolSize: 2 });
        const worker = shop.add('worker', 'worker', { poolSize: 2, extra: snapshots });
        shop.instances.forEach(instance => instance.use({ plugin: {} }));
        before(() => shop.start());
        after(() => shop.stop());

        testOldSnapshot(shop, worker, undefined);
        testScript(shop, worker, a);
        testSessions(shop, a, b);
        testPermissions(shop, a, b);
        testRaces(shop, a, b);
        testTransactions(shop, a, b);
        testLostCommits(shop, a, b);
        testManyLogouts(shop, a, b);
        it('a buyer pays', () => new Visitor(shop).buy([a, b]));
        testHungNode(shop, b, a);
    });
}

describe('a server with the plugin on SQLite', longOnly, () => {
    const shop = new Shop(sqlite);
    const a = shop.add('a', 'server');
    a.use({ plugin: {} });
    before(() => shop.start());
    after(() => shop.stop());

    it('a buyer pays', () => new Visitor(shop).buy([a]));
    testTransactions(shop, a, a);
    testOldSnapshot(shop, a, 'SERIALIZABLE');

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
