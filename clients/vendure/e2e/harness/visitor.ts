import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';

import type { Instance } from './instance';
import type { Shop } from './shop';

export interface Cart {
    totalQuantity: number;
    subTotal: number;
}

/** A browser that uses the Shop API, and keeps the token that it gets. */
export class Visitor {
    token = '';
    requests = 0;
    private refusals = 0;
    private readonly email = `${randomUUID()}@shop.example`;

    constructor(private readonly shop: Shop) {}

    /** Returns undefined for FORBIDDEN. */
    async send<T>(instance: Instance, query: string): Promise<T | undefined> {
        this.requests++;
        const { data, token } = await instance.request<T>(this.token || undefined, query, 'shop');
        this.token = token || this.token;
        this.refusals += data ? 0 : 1;
        return data;
    }

    /** Calls a mutation, and checks the type of its result. */
    async mutate(instance: Instance, call: string, want = 'Order'): Promise<void> {
        const data = await this.send<{ result: { __typename: string } }>(instance, `mutation { result: ${call} { __typename } }`);
        assert.equal(data?.result.__typename, want, call);
    }

    async cart(instance: Instance): Promise<Cart | undefined> {
        return (await this.send<{ activeOrder: Cart | null }>(instance, '{ activeOrder { totalQuantity subTotal } }'))?.activeOrder ?? undefined;
    }

    /** Views a page, whose header shows the customer and the cart. */
    async page(instance: Instance): Promise<{ isLoggedIn: boolean; items: number }> {
        const query = '{ activeCustomer { id } activeOrder { totalQuantity } product(slug: "hat") { name } }';
        const data = await this.send<{ activeCustomer: unknown; activeOrder: Cart | null }>(instance, query);
        return { isLoggedIn: Boolean(data?.activeCustomer), items: data?.activeOrder?.totalQuantity ?? 0 };
    }

    add(instance: Instance, variant = this.shop.catalog.plain): Promise<void> {
        return this.mutate(instance, `addItemToOrder(productVariantId: "${variant}", quantity: 1)`);
    }

    register(instance: Instance): Promise<void> {
        return this.mutate(instance, `registerCustomerAccount(input: { emailAddress: "${this.email}", password: "a password" })`, 'Success');
    }

    logIn(instance: Instance): Promise<void> {
        return this.mutate(instance, `login(username: "${this.email}", password: "a password")`, 'CurrentUser');
    }

    /** Browses, fills a cart, logs in, pays, and logs out. Each request goes to the next server, and each page is checked. */
    async buy(servers: Instance[]): Promise<void> {
        const next = (): Instance => servers[this.requests % servers.length];
        const browse = async (pages: number, isLoggedIn: boolean, items: number): Promise<void> => {
            for (let i = 0; i < pages; i++) {
                assert.deepEqual(await this.page(next()), { isLoggedIn, items });
            }
        };
        assert.equal(await this.cart(next()), undefined);
        await browse(2, false, 0);
        await this.add(next());
        await browse(2, false, 1);
        await this.add(next());
        await browse(1, false, 2);
        await this.register(next());
        await this.logIn(next());
        await browse(1, true, 2);
        await this.mutate(next(), 'setOrderShippingAddress(input: { streetLine1: "Ring 1", countryCode: "AT" })');
        await this.mutate(next(), `setOrderShippingMethod(shippingMethodId: ["${this.shop.catalog.shippingMethod}"])`);
        await this.mutate(next(), 'transitionOrderToState(state: "ArrangingPayment")');
        await this.mutate(next(), 'addPaymentToOrder(input: { method: "card", metadata: {} })');
        await browse(2, true, 0);
        await this.mutate(next(), 'logout', 'Success');
        await browse(1, false, 0);
        assert.equal(this.refusals, 0, 'a refused page only looks like that of a guest');
    }
}
