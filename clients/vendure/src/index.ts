export type { PeercacheOptions } from './options';
export { PeercachePlugin } from './plugin';
export type { PeercacheStats, StrategyStats } from './stats';
