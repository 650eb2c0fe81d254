// A shop's process for child.test.ts. Its arguments are the node's program, a node to join, and how it ends.
import { Instance, session } from './harness';

async function main([binary, join, ending]: string[]): Promise<void> {
    const alive = setInterval(() => undefined, 1000);
    const instance = await new Instance({ binary, join, bind: '127.0.0.1:0' }).start(undefined);
    await instance.put(session('before'));
    process.once('SIGINT', () => {
        void instance
            .put(session('last request'))
            .then(() => instance.client.stop())
            .then(() => clearInterval(alive));
    });
    console.log('serving');
    if (ending === 'by itself') {
        clearInterval(alive);
    }
}

void main(process.argv.slice(2));
