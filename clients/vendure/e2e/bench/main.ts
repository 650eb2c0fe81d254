// Measures what a buyer's request costs a shop with the plugin, and one with Vendure's RedisCachePlugin.
// It prints the turns as JSON, for the benchmark `vendure` in the repository's bench directory. Needs Linux and redis-server.
//
//     node dist/bench/main.js ROUNDS TURN_MS WARM_UP_MS

import { type Contender, WithPlugin, WithRedis } from './contenders';

/** Both shops serve equally many buyers, so that V8 has compiled as much of each. */
async function warmUp(contenders: Contender[], milliseconds: number): Promise<void> {
    const end = performance.now() + milliseconds;
    let buyers = 0;
    do {
        await Promise.all(contenders.map(contender => contender.shop.observe(() => contender.serveBuyer())));
        buyers++;
    } while (performance.now() < end);
    console.error(`each shop has warmed up with ${String(buyers)} buyers`);
}

async function main([rounds, turnMs, warmUpMs]: number[]): Promise<void> {
    await using ours = new WithPlugin();
    await using theirs = new WithRedis();
    const contenders = [ours, theirs];
    await Promise.all(contenders.map(contender => contender.start()));
    await warmUp(contenders, warmUpMs);

    const turns = [];
    for (let round = 0; round < rounds; round++) {
        for (const contender of contenders) {
            const turn = await contender.takeTurn(turnMs);
            console.error(JSON.stringify(turn));
            turns.push(turn);
        }
        // The shops still get faster, which would favour the one that is always second.
        contenders.reverse();
    }
    console.log(JSON.stringify(turns));
}

main(process.argv.slice(2).map(Number)).catch((error: unknown) => {
    console.error(error);
    process.exit(1);
});
