import type * as Plugin from '@peercache/vendure';
import { createRequire } from 'node:module';

/** The plugin of this checkout, or the package that PLUGIN names. */
export const { PeercachePlugin } = createRequire(__filename)(process.env.PLUGIN ?? '@peercache/vendure') as typeof Plugin;
