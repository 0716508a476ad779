// Socket.IO servers that share the Redis adapter, one on each port: node socket_io.js PORT...
//
// Each prints the numbers of the others that have answered it. The adapter learns by PUBSUB NUMSUB
// how many answers to wait for.
const { createAdapter } = require('@socket.io/redis-adapter');
const Redis = require('ioredis');
const { Server } = require('socket.io');

async function start(port, number) {
    const [publisher, subscriber] = [new Redis(Number(port)), new Redis(Number(port))];
    const server = new Server({ adapter: createAdapter(publisher, subscriber, { requestsTimeout: 30000 }) });
    server.on('who', (answer) => answer(number));
    await subscriber.ping(); // answered after the adapter's subscriptions
    return server;
}

(async () => {
    const servers = await Promise.all(process.argv.slice(2).map(start));
    for (const server of servers) console.log((await server.serverSideEmitWithAck('who')).sort().join(' '));
    process.exit(0);
})();
