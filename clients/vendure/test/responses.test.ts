import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { RuntimeVendureConfig } from '@vendure/core';
import type { Client } from '../src/client';
import { awaitRemovals } from '../src/responses';

// The removal of any other token would be rejected, and nobody awaits it.
test('a logout removes only a token that is a string', async () => {
    const removed: unknown[] = [];
    const client = { sessions: { remove: ({ name }: { name: unknown }) => removed.push(name) } } as unknown as Client;
    const plugin = awaitRemovals(client, { authOptions: { tokenMethod: 'cookie' } } as RuntimeVendureConfig);
    const request = await plugin.requestDidStart?.({} as never);
    const execution = await request?.executionDidStart?.({ operation: { operation: 'mutation' } } as never);
    for (const token of ['abc', 5, { a: 1 }]) {
        const info = { fieldName: 'logout', parentType: { name: 'Mutation' } };
        execution?.willResolveField?.({ info, contextValue: { req: { session: { token }, get: () => undefined } } } as never)?.(null);
    }
    assert.deepEqual(removed, ['abc']);
});
