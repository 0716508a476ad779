// A user with few ACL permissions for test_acl_cluster.py: node users_client.js LIBRARY cluster|alone PORT...
//
// For each line of standard input it counts that key up, and prints the number or the error.
'use strict';
const [library, mode, ...ports] = process.argv.slice(2);
const login = { username: 'app', password: 'app-secret' };
const places = ports.map((port) => ({ host: '127.0.0.1', port: Number(port) }));

async function connect() {
    if (library === 'ioredis') {
        const Redis = require('ioredis');
        const client = mode === 'cluster' ? new Redis.Cluster(places, { redisOptions: login })
            : new Redis({ ...places[0], ...login });
        return client.on('error', () => {});
    }
    const { createClient, createCluster } = require('redis');
    const defaults = { ...login, disableOfflineQueue: true, socket: { reconnectStrategy: 50 } };
    const client = mode === 'cluster'
        ? createCluster({ rootNodes: places.map((socket) => ({ socket })), defaults })
        : createClient({ ...login, socket: places[0] });
    await client.on('error', () => {}).connect();
    return client;
}

connect().then(async (client) => {
    for await (const key of require('readline').createInterface({ input: process.stdin })) {
        console.log(String(await client.incr(key).catch((error) => error.message)));
    }
    process.exit(0);
});
