// Queues with BullMQ, ioredis or node-redis, which the first argument names. frameworks.py says how a
// driver is called, and what it says.
const readline = require('node:readline');
const { setTimeout: sleep } = require('node:timers/promises');

const [library, route, settings, database, ...ports] = process.argv.slice(2);
const nodes = ports.map((port) => ({ host: '127.0.0.1', port: Number(port) }));
const hasTimeouts = settings === 'timeouts';
const report = (error) => console.error(String(error));

// An application reports an error, and goes on with the same client.
const persist = (work) => work().catch((error) => { report(error); return sleep(100); });

function ioredisOptions() {
    const options = { db: Number(database), ...(hasTimeouts && { socketTimeout: 2000 }) };
    if (route !== 'sentinel') return { ...options, ...nodes[0] };
    const sentinel = { name: 'mymaster', sentinels: nodes };
    return { ...options, ...sentinel, ...(hasTimeouts && { sentinelCommandTimeout: 2000 }) };
}

function queueOfLists(push, pop) {
    const queues = ['live'];
    (async () => {
        for (;;) {
            await persist(async () => {
                const number = await pop(queues);
                if (number) console.log(`done ${number}`);
            });
        }
    })();
    return { send: push, release: async () => queues.push('held') };
}

const libraries = {
    bullmq() {
        const { Queue, Worker } = require('bullmq');
        const connection = ioredisOptions();
        const queue = new Queue('jobs', { connection }).on('error', report);
        const worker = new Worker('jobs', async (job) => console.log(`done ${job.data}`), { connection })
            .on('error', report); // without a listener it prints the same, with a stack
        setInterval(() => { // its process outlives its loop
            if (worker.isRunning()) return;
            report('the worker has ended');
            process.exit(1);
        }, 100);
        return {
            send: (name, number) => queue.add(name, number, name === 'held' ? { delay: 864e5 } : {}),
            release: () => queue.promoteJobs(),
        };
    },

    ioredis() {
        const Redis = require('ioredis');
        const connect = () => new Redis(ioredisOptions()).on('error', report);
        const [producer, consumer] = [connect(), connect()];
        return queueOfLists((name, number) => producer.rpush(name, number),
            async (queues) => (await consumer.blpop(queues, 1))?.[1]);
    },

    async 'node-redis'() {
        const { createClient, createSentinel } = require('redis');
        const socket = hasTimeouts ? { socketTimeout: 2000 } : {};
        const retries = hasTimeouts ? { reconnectStrategy: 100 } : {}; // by default none after a timeout
        const pings = hasTimeouts ? { pingInterval: 1000 } : {}; // or an idle connection times out
        const options = { database: Number(database), ...pings };
        const connect = () => (route === 'sentinel'
            ? createSentinel({ name: 'mymaster', sentinelRootNodes: nodes,
                nodeClientOptions: { ...options, socket }, sentinelClientOptions: { ...pings, socket } })
            : createClient({ ...options, socket: { ...nodes[0], ...socket, ...retries } })
        ).on('error', report).connect();
        const [producer, consumer] = [await connect(), await connect()];
        return queueOfLists((name, number) => producer.rPush(name, String(number)),
            async (queues) => (await consumer.blPop(queues, 1))?.element);
    },
};

(async () => {
    const { send, release } = await libraries[library]();
    let pause, resume;
    const orders = {
        pause: () => { pause = new Promise((resolve) => { resume = resolve; }); },
        resume: () => { pause = null; resume(); },
        release: () => persist(release),
    };
    readline.createInterface({ input: process.stdin })
        .on('line', (order) => orders[order]()).on('close', () => process.exit(0));
    for (let number = 1; ; number++) {
        if (pause) {
            console.log(`paused ${number}`);
            await pause;
        }
        await persist(async () => {
            await send(number % 2 ? 'live' : 'held', number);
            console.log(`sent ${number}`);
        });
        await sleep(process.env.PAUSE_SECONDS * 1000);
    }
})();
