// A client for test_scaling_clients.py: node counting_client.js LIBRARY KEYS_FILE PORT...
//
// It has the library's default options, and counts the keys up, several at a time. The reply to each
// INCR is known beforehand, so a lost or repeated write shows at once. It prints "count N" now and
// then, and whatever goes wrong. A line on standard input ends it, after it has read all keys again.
'use strict';
const [library, keysFile, ...ports] = process.argv.slice(2);
const keys = JSON.parse(require('fs').readFileSync(keysFile, 'utf8'));
const places = ports.map((port) => ({ host: '127.0.0.1', port: Number(port) }));
const LANES = 4;
const counts = keys.map(() => 0);
let total = 0;
let ends = false;

function fail(error) {
    console.log(`error ${error.stack}`);
    process.exit(1);
}

async function connect() {
    if (library === 'ioredis') return new (require('ioredis').Cluster)(places).on('error', fail);
    const client = require('redis').createCluster({ rootNodes: places.map((socket) => ({ socket })) });
    await client.on('error', fail).connect();
    return client;
}

function expect(index, found) {
    if (Number(found) !== counts[index]) throw new Error(`${keys[index]} is ${found}, not ${counts[index]}`);
}

async function lane(client, first) {
    for (let index = first; !ends; index = index + LANES < keys.length ? index + LANES : first) {
        counts[index]++;
        expect(index, await client.incr(keys[index]));
        if (++total % 50 === 0) console.log(`count ${total}`);
        await new Promise((resolve) => setTimeout(resolve, 5));
    }
}

connect().then(async (client) => {
    require('readline').createInterface({ input: process.stdin }).once('line', () => { ends = true; });
    await Promise.all(Array.from({ length: LANES }, (_, first) => lane(client, first)));
    await Promise.all(keys.map(async (key, index) => expect(index, await client.get(key))));
    console.log('all there');
    process.exit(0);
}).catch(fail);
