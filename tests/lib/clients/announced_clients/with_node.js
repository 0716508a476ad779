// A cluster client with default options: node with_node.js ioredis|node-redis|glide PORT
//
// tests/lib/clients/announced.py says what it reads and prints.
'use strict';
const [library, port] = process.argv.slice(2);
const place = { host: '127.0.0.1', port: Number(port) };
const channel = `${library}:{b}`;
const heard = (message) => console.log(`heard ${message}`);
const ignore = () => {}; // a lost connection, which the library opens again

// GLIDE gives up after 250 ms, which a busy test machine can exceed.
async function patiently(attempt) {
    for (;;) {
        try {
            return await attempt();
        } catch (error) {
            if (!/timed out|timeout/i.test(error.message)) throw error;
        }
    }
}

const libraries = {
    async ioredis() {
        const { Cluster } = require('ioredis');
        const client = new Cluster([place]).on('error', ignore);
        // The manual of ioredis requires this option for sharded subscriptions, on any cluster.
        const subscriber = new Cluster([place], { shardedSubscribers: true }).on('error', ignore);
        await subscriber.on('smessage', (_, message) => heard(message)).ssubscribe(channel);
        return {
            set: (key, value) => client.set(key, value),
            publish: (message) => client.spublish(channel, message),
            async *scan(match) {
                for (const node of client.nodes('master')) yield* node.scanStream({ match });
            },
        };
    },
    async 'node-redis'() {
        const client = require('redis').createCluster({ rootNodes: [{ socket: place }] });
        await client.on('error', ignore).connect();
        await client.sSubscribe(channel, heard);
        return {
            set: (key, value) => client.set(key, value),
            publish: (message) => client.sPublish(channel, message),
            async *scan(MATCH) {
                for (const node of client.masters) yield* (await client.nodeClient(node)).scanIterator({ MATCH });
            },
        };
    },
    async glide() {
        const { ClusterScanCursor, GlideClusterClient, Logger } = require('@valkey/valkey-glide');
        Logger.init('off'); // it logs to standard output
        const client = await patiently(() => GlideClusterClient.createClient({ addresses: [place] }));
        await client.ssubscribe([channel], 0);
        (async () => { for (;;) heard((await client.getPubSubMessage()).message); })();
        return {
            set: (key, value) => client.set(key, value),
            publish: (message) => client.publish(message, channel, true),
            async *scan(match) {
                for (let cursor = new ClusterScanCursor(), keys; !cursor.isFinished();) {
                    [cursor, keys] = await patiently(() => client.scan(cursor, { match }));
                    yield keys;
                }
            },
        };
    },
};

async function report(word, number, request) {
    try {
        await request;
        console.log(`${word} ${number}`);
    } catch (error) {
        console.log(`failed ${error.name}: ${error.message}`);
    }
}

libraries[library]().then(async (client) => {
    let isAsked = false;
    process.stdin.on('data', () => { isAsked = true; }).on('end', () => process.exit(0));
    for (let number = 0; ; number++) {
        if (isAsked) {
            isAsked = false;
            for await (const keys of client.scan(`${library}:*`)) keys.forEach((key) => console.log(`found ${key}`));
            console.log(`scanned ${number}`);
        }
        await report('wrote', number, client.set(`${library}:${number}`, `${number}`));
        await report('published', number, client.publish(`${number}`));
        await new Promise((resolve) => setTimeout(resolve, 5));
    }
});
