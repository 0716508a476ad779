// The JSON interfaces of node-redis and GLIDE: node json_tour.js redis|glide 2|3 alone|cluster PORT
//
// It tours all calls, says "ready", and goes on touring until its input ends, so that a slot can move
// meanwhile. It then says "done", or "failed" and why.
'use strict';
const assert = require('assert').strict;

const [library, protocol, kind, port] = process.argv.slice(2);
const [key, other, count] = ['d', 'e', 'count'].map((name) => `{json}${library}${protocol}${name}`);
const record = { n: 1, s: 'é', t: true, a: [1, 2, 3], o: { n: 2.5 } };

const nodeRedis = {
    async connect() {
        const { createClient, createCluster } = require('redis');
        const url = `redis://127.0.0.1:${port}`;
        const RESP = Number(protocol);
        const client = kind === 'cluster' ? createCluster({ rootNodes: [{ url }], RESP })
            : createClient({ url, RESP });
        await client.connect();
        return client.json;
    },
    async tour(json) {
        assert.equal(await json.set(key, '$', record), 'OK');
        assert.equal(await json.set(key, '$.n', 5, { NX: true }), null);
        assert.deepEqual(await json.get(key), record);
        assert.deepEqual(await json.get(key, { path: '$..n' }), [1, 2.5]);
        assert.equal(await json.mSet([{ key: other, path: '$', value: { n: 7 } }]), 'OK');
        assert.deepEqual(await json.mGet([key, other, '{json}none'], '$.n'), [[1], [7], null]);
        assert.equal(await json.merge(other, '$', { n: null, m: [] }), 'OK');
        assert.deepEqual(await json.objKeys(other), ['m']);
        assert.deepEqual(await json.objLen(key, { path: '$.o' }), [1]);
        assert.deepEqual(await json.arrAppend(key, '$.a', 4, { x: 1 }), [5]);
        assert.deepEqual(await json.arrInsert(key, '$.a', 0, 0), [6]);
        assert.deepEqual(await json.arrIndex(key, '$.a', 3), [3]);
        assert.deepEqual(await json.arrPop(key, { path: '$.a' }), [{ x: 1 }]);
        assert.deepEqual(await json.arrTrim(key, '$.a', 1, 2), [2]);
        assert.equal(await json.arrLen(key, { path: '.a' }), 2);
        assert.deepEqual(await json.strAppend(key, 'x', { path: '$.s' }), [3]);
        assert.deepEqual(await json.strLen(key, { path: '$.s' }), [3]);
        assert.deepEqual(await json.toggle(key, '$.t'), [0]);
        assert(await json.debugMemory(key) > 0);
        assert.deepEqual(await json.numIncrBy(key, '$.n', 2), [3]);
        assert.deepEqual(await json.numMultBy(key, '$.n', 2), [6]);
        assert.deepEqual(await json.numIncrBy(key, '$.o.*', 0.25), [2.75]);
        assert.deepEqual(await json.type(key, { path: '$.o' }), ['object']);
        assert.equal(await json.type(key), 'object');
        assert.equal(await json.type('{json}none'), null);
        assert.equal(await json.clear(key, { path: '$.a' }), 1);
        assert.equal(await json.del(key, { path: '$.o' }), 1);
        assert.equal(await json.forget(other), 1);
        assert.deepEqual(await json.get(key), { n: 6, s: 'éx', t: false, a: [] });
    },
    begin: (json) => json.set(count, '$', []),
    append: (json) => json.arrAppend(count, '.', 0),
};

const glide = {
    async connect() {
        const { GlideClient, GlideClusterClient, ProtocolVersion } = require('@valkey/valkey-glide');
        return (kind === 'cluster' ? GlideClusterClient : GlideClient).createClient({
            addresses: [{ host: '127.0.0.1', port: Number(port) }],
            protocol: protocol === '2' ? ProtocolVersion.RESP2 : ProtocolVersion.RESP3,
            requestTimeout: 30000,
            advancedConfiguration: { connectionTimeout: 30000 },
        });
    },
    json: () => require('@valkey/valkey-glide').GlideJson,
    async tour(client) {
        const json = this.json();
        assert.equal(await json.set(client, key, '$', JSON.stringify(record)), 'OK');
        assert.equal(await json.set(client, key, '$.n', '5', { conditionalChange: 'NX' }), null);
        assert.deepEqual(JSON.parse(await json.get(client, key)), record);
        assert.equal(await json.get(client, key, { path: '.o', indent: ' ', newline: '\n', space: ' ' }),
            '{\n "n": 2.5\n}');
        assert.deepEqual(await json.mget(client, [key, '{json}none'], '$..n'), ['[1,2.5]', null]);
        assert.deepEqual(await json.objkeys(client, key, { path: '$.o' }), [['n']]);
        assert.equal(await json.objlen(client, key), 5);
        assert.deepEqual(await json.arrappend(client, key, '$.a', ['4', '{"x":1}']), [5]);
        assert.deepEqual(await json.arrinsert(client, key, '$.a', 0, ['0']), [6]);
        assert.deepEqual(await json.arrindex(client, key, '$.a', 3), [3]);
        assert.deepEqual(await json.arrpop(client, key, { path: '$.a' }), ['{"x":1}']);
        assert.deepEqual(await json.arrtrim(client, key, '$.a', 1, 2), [2]);
        assert.equal(await json.arrlen(client, key, { path: '.a' }), 2);
        assert.deepEqual(await json.strappend(client, key, '"x"', { path: '$.s' }), [3]);
        assert.deepEqual(await json.strlen(client, key, { path: '$.s' }), [3]);
        assert.deepEqual(await json.toggle(client, key, { path: '$.t' }), [false]);
        assert.equal(await json.toggle(client, key, { path: '.t' }), true);
        assert(await json.debugMemory(client, key) > 0);
        assert.equal(await json.debugFields(client, key), 8);
        assert.equal(await json.numincrby(client, key, '$.n', 2), '[3]');
        assert.equal(await json.nummultby(client, key, '.n', 2), '6');
        assert.deepEqual(await json.type(client, key, { path: '$.o' }), ['object']);
        assert.deepEqual(await json.resp(client, key, { path: '.a' }), ['[', 1, 2]);
        assert.equal(await json.clear(client, key, { path: '$.a' }), 1);
        assert.equal(await json.del(client, key, { path: '$.o' }), 1);
        assert.equal(await json.forget(client, key), 1);
    },
    begin(client) { return this.json().set(client, count, '$', '[]'); },
    append(client) { return this.json().arrappend(client, count, '.', ['0']); },
};

async function main() {
    const tourist = library === 'redis' ? nodeRedis : glide;
    const client = await tourist.connect();
    let isLast = false;
    process.stdin.on('end', () => { isLast = true; }).resume();
    await tourist.begin(client);
    for (let round = 1, goesOn = true; goesOn; round++) {
        goesOn = !isLast;
        await tourist.tour(client);
        assert.equal(await tourist.append(client), round);
        if (round === 1) console.log('ready');
        await new Promise((resolve) => setTimeout(resolve, 20)); // leaves the CPU to the servers
    }
}

main().then(() => console.log('done'), (error) => console.log(`failed ${error.stack}`))
    .then(() => process.exit());
