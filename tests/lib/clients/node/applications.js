// Libraries that live on scripts, each at its main job, round after round until the input ends.
//
//     node applications.js alone|cluster PORT...
//
// Prints the library's name for each round that came out right; anything else ends the process.
// A line of input is answered with "caught up" once all replies that came before it have been read.
// All keys are in the slot of {app}, so that one failover meets them all.
const assert = require('node:assert/strict');
const { setImmediate: nextTurn, setTimeout: sleep } = require('node:timers/promises');
const Bull = require('bull');
const bullmq = require('bullmq');
const IoRedis = require('ioredis');
// Bull demands ioredis 5, which npm installs for it.
const IoRedisOfBull = require('node:module').createRequire(require.resolve('bull'))('ioredis');
const { RateLimiterRedis } = require('rate-limiter-flexible');
const { Semaphore } = require('redis-semaphore');
const Redlock = require('redlock');

const [kind, ...ports] = process.argv.slice(2);
const HELD_MS = 300000; // no lock ends by itself, however slow the machine
const times = (count, work) => Promise.all(Array.from({ length: count }, (_, i) => work(i)));
const ignore = () => {}; // a lost connection is reported, and reopened

function connect(Redis = IoRedis) {
    const nodes = ports.map((port) => ({ host: '127.0.0.1', port: Number(port) }));
    const redisOptions = { maxRetriesPerRequest: null, enableReadyCheck: false };
    const client = kind === 'alone'
        ? new Redis({ ...nodes[0], ...redisOptions })
        : new Redis.Cluster(nodes, { redisOptions, enableReadyCheck: false, maxRedirections: 1000 });
    return client.on('error', ignore);
}

// A plain job, a delayed one, one with a priority, and one that fails at first.
const JOBS = [{}, { delay: 10 }, { priority: 2 }, { attempts: 2 }];

async function double(job) {
    if (job.opts.attempts === 2 && job.attemptsMade === 0) throw new Error('once more');
    return { twice: job.data.number * 2 };
}

function queueRound(queue, add) {
    return async (round) => {
        const jobs = await times(JOBS.length, (i) => add({ number: round + i }, JOBS[i]));
        while (await queue.getCompletedCount() < round * JOBS.length) await sleep(10);
        for (const [i, { id }] of jobs.entries())
            assert.deepEqual((await queue.getJob(id)).returnvalue, { twice: (round + i) * 2 });
    };
}

const applications = {
    bullmq() {
        const options = () => ({ connection: connect(), prefix: '{app}:mq' });
        const queue = new bullmq.Queue('jobs', options()).on('error', ignore);
        new bullmq.Worker('jobs', double, { ...options(), concurrency: 2, runRetryDelay: 100 })
            .on('error', ignore);
        return queueRound(queue, (data, how) => queue.add('double', data, how));
    },

    bull() {
        // Bull puts a failed job back by a transaction. A paused primary answers its MULTI and no
        // more, and ioredis does not repeat what is half answered. The job then waits until Bull
        // finds it stalled: by default a minute or longer, with Valkey too.
        const stalling = { lockDuration: 5000, stalledInterval: 5000, maxStalledCount: 100 };
        const settings = { guardInterval: 200, retryProcessDelay: 100, ...stalling };
        const createClient = () => connect(IoRedisOfBull);
        const queue = new Bull('jobs', { createClient, prefix: '{app}:bull', settings });
        queue.on('error', ignore).process(2, double);
        return queueRound(queue, (data, how) => queue.add(data, how));
    },

    redlock() {
        const client = connect();
        const redlock = new Redlock([client], { retryCount: -1, retryDelay: 5, retryJitter: 3 });
        return async (round) => {
            await times(3, async () => {
                const lock = await redlock.lock('{app}:redlock', HELD_MS);
                const count = Number(await client.get('{app}:count'));
                await lock.extend(HELD_MS);
                await client.set('{app}:count', count + 1);
                await lock.unlock();
            });
            assert.equal(Number(await client.get('{app}:count')), round * 3);
        };
    },

    'rate-limiter-flexible'() {
        const limiter = new RateLimiterRedis({
            storeClient: connect(), keyPrefix: '{app}:limit', points: 5, duration: 300,
        });
        const refused = (why) => (why instanceof Error ? Promise.reject(why) : false);
        return async (round) => {
            const answers = await times(8, () => limiter.consume(`user${round}`).catch(refused));
            assert.equal(answers.filter(Boolean).length, 5);
            assert.equal(await limiter.consume('user1').catch(refused), false);
        };
    },

    'redis-semaphore'() {
        const client = connect();
        const options = { lockTimeout: HELD_MS, acquireAttemptsLimit: 1 };
        return async () => {
            const all = await times(4, () => new Semaphore(client, '{app}:places', 2, options));
            const taken = await times(4, (i) => all[i].tryAcquire());
            assert.equal(taken.filter(Boolean).length, 2);
            await times(4, (i) => taken[i] && all[i].release());
        };
    },
};

let goesOn = true;
process.stdin.on('end', () => { goesOn = false; }).on('data', async () => {
    await nextTurn();
    await nextTurn(); // between two turns, Node polls every socket
    console.log('caught up');
});
Promise.all(Object.entries(applications).map(async ([name, start]) => {
    const play = start();
    for (let round = 1; goesOn; round++) {
        await play(round);
        console.log(name);
        await sleep(10);
    }
})).then(() => process.exit(0));
