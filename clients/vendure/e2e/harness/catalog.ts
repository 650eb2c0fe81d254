/** What a shop sells. A product with the facet value `sale` costs half. */
export interface Catalog {
    /** The variant that buyers put into their carts. */
    plain: string;
    onSale: { product: string; variant: string };
    sale: string;
    shippingMethod: string;
}

type Administer = <T>(query: string) => Promise<T>;

export const price = 1000;

/** Gives a new shop what a buyer needs. */
export async function fillCatalog(administer: Administer): Promise<Catalog> {
    const create = async (mutation: string, input: string, fields = 'id'): Promise<string> => {
        const { made } = await administer<{ made: { id: string } | [{ id: string }] }>(`mutation { made: ${mutation}(input: ${input}) { ${fields} } }`);
        return [made].flat()[0].id;
    };
    const named = (name: string, more = ''): string => `translations: [{ languageCode: en, name: "${name}" ${more} }]`;
    const operation = (code: string, args: Record<string, string>): string =>
        `{ code: "${code}", arguments: [${Object.entries(args).map(([name, value]) => `{ name: "${name}", value: ${JSON.stringify(value)} }`).join()}] }`;

    const country = await create('createCountry', `{ code: "AT", enabled: true, ${named('Austria')} }`);
    const zone = await create('createZone', `{ name: "Europe", memberIds: ["${country}"] }`);
    await create('updateChannel', `{ id: "1", defaultTaxZoneId: "${zone}", defaultShippingZoneId: "${zone}", trackInventory: false }`, '... on Channel { id }');
    const category = await create('createTaxCategory', '{ name: "Standard", isDefault: true }');
    await create('createTaxRate', `{ name: "None", enabled: true, value: 0, categoryId: "${category}", zoneId: "${zone}" }`);
    const checker = operation('default-shipping-eligibility-checker', { orderMinimum: '0' });
    const calculator = operation('default-shipping-calculator', { rate: '0', includesTax: 'auto', taxRate: '0' });
    const shippingMethod = await create(
        'createShippingMethod',
        `{ code: "post", fulfillmentHandler: "manual-fulfillment", checker: ${checker}, calculator: ${calculator}, ${named('Post')} }`,
    );
    const handler = operation('dummy-payment-handler', { automaticSettle: 'true' });
    await create('createPaymentMethod', `{ code: "card", enabled: true, handler: ${handler}, ${named('Card')} }`);

    const facet = await create('createFacet', `{ code: "offers", isPrivate: false, ${named('Offers')} }`);
    const sale = await create('createFacetValues', `[{ facetId: "${facet}", code: "sale", ${named('Sale')} }]`);
    const always = operation('minimum_order_amount', { amount: '0', taxInclusive: 'false' });
    const half = operation('facet_based_discount', { discount: '50', facets: JSON.stringify([sale]) });
    await create('createPromotion', `{ enabled: true, conditions: [${always}], actions: [${half}], ${named('Sale')} }`, '... on Promotion { id }');

    const sell = async (name: string, facetValueIds: string[]): Promise<Catalog['onSale']> => {
        const product = await create('createProduct', `{ facetValueIds: ${JSON.stringify(facetValueIds)}, ${named(name, `slug: "${name}", description: ""`)} }`);
        const input = `[{ productId: "${product}", sku: "${name}", price: ${String(price)}, trackInventory: FALSE, ${named(name)} }]`;
        return { product, variant: await create('createProductVariants', input) };
    };
    return { plain: (await sell('hat', [])).variant, onSale: await sell('shoe', [sale]), sale, shippingMethod };
}
