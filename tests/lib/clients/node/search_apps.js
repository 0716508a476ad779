// Does the main job of one library that needs search, at its default settings, and checks what it
// gets. Usage: search_apps.js APPLICATION PORT. It prints "done" if all is right.
"use strict";
const assert = require("node:assert/strict");

const [application, port] = process.argv.slice(2);
const url = `redis://127.0.0.1:${port}`;

// Several of these libraries log an error of the server, and go on.
const logged = [];
console.error = console.warn = (...parts) => logged.push(parts.join(" "));

// In place of a model, each of these words is an axis. The last axis keeps a vector from being zero.
const AXES = ["tea", "coffee", "milk", "sugar", "ice", "lemon", "honey"];
const embed = (text) => [...AXES.map((axis) => text.split(axis).length - 1), 0.25];
const embeddings = {
  embedQuery: async (text) => embed(text),
  embedDocuments: async (texts) => texts.map(embed),
};
const DRINKS = ["tea", "tea, milk", "tea, milk, sugar", "coffee, ice", "coffee", "lemon, honey"];

async function connect() {
  return require("redis").createClient({ url }).connect();
}

async function langchain() {
  const { RedisVectorStore } = require("@langchain/redis");
  const client = await connect();
  const store = new RedisVectorStore(embeddings, { redisClient: client, indexName: "drinks" });
  const documents = DRINKS.map((text) => ({
    pageContent: text,
    metadata: { note: text.includes("milk") ? "with dairy inside" : "none" },
  }));
  const find = async (...args) => (await store.similaritySearch(...args)).map((d) => d.pageContent);

  // The second call numbers its keys by FT.INFO, and would overwrite the first if that were wrong.
  await store.addDocuments(documents.slice(0, 2));
  await store.addDocuments(documents.slice(2));
  assert.equal(await client.dbSize(), DRINKS.length);
  assert.deepEqual(await find("tea", 3), DRINKS.slice(0, 3));
  assert.deepEqual(await find("sugar", 5, ["dairy"]), ["tea, milk, sugar", "tea, milk"]);
  const [[nearest, distance]] = await store.similaritySearchWithScore("coffee", 1);
  assert.deepEqual([nearest.pageContent, nearest.metadata], ["coffee", { note: "none" }]);
  assert.ok(Math.abs(distance) < 1e-5);
  await store.delete({ deleteAll: true });
  assert.deepEqual([await store.checkIndexExists(), await client.dbSize()], [false, 0]);
}

async function langgraphCheckpoints() {
  const { Annotation, END, START, StateGraph } = require("@langchain/langgraph");
  const { RedisSaver } = require("@langchain/langgraph-checkpoint-redis");
  const state = Annotation.Root({ cups: Annotation({ reducer: (a, b) => a + b, default: () => 0 }) });
  const build = async () =>
    new StateGraph(state)
      .addNode("pour", () => ({ cups: 1 }))
      .addEdge(START, "pour")
      .addEdge("pour", END)
      .compile({ checkpointer: await RedisSaver.fromUrl(url) });
  const thread = (name) => ({ configurable: { thread_id: name } });
  const graph = await build();
  async function steps(name, options) {
    const found = [];
    for await (const each of graph.getStateHistory(thread(name), options))
      found.push(each.metadata.step);
    return found.sort((a, b) => a - b);
  }

  await graph.invoke({ cups: 10 }, thread("table-1"));
  await graph.invoke({ cups: 20 }, thread("eve@example.org"));
  assert.equal((await (await build()).invoke({ cups: 100 }, thread("table-1"))).cups, 112);
  assert.deepEqual(await steps("table-1"), [-1, 0, 1, 2, 3, 4]);
  assert.deepEqual(await steps("table-1", { filter: { source: "input" } }), [-1, 2]);
  await graph.checkpointer.deleteThread("table-1");
  assert.deepEqual([await steps("table-1"), await steps("eve@example.org")], [[], [-1, 0, 1]]);
}

async function langgraphStore() {
  const { RedisStore } = require("@langchain/langgraph-checkpoint-redis/store");
  const store = await RedisStore.fromConnString(url, {
    index: { dims: AXES.length + 1, embed: embeddings },
  });
  const menu = ["cafe", "menu"];
  const keys = async (...args) => (await store.search(...args)).map((item) => item.key).sort();

  for (const [n, text] of DRINKS.entries()) await store.put(menu, `drink-${n}`, { text });
  await store.put(["home"], "drink-0", { text: "coffee" });
  await store.put(menu, "drink-5", { text: "honey" });
  assert.deepEqual((await store.get(menu, "drink-5")).value, { text: "honey" });
  assert.equal((await keys(menu)).length, DRINKS.length);
  assert.deepEqual(await keys(menu, { query: "coffee", limit: 2 }), ["drink-3", "drink-4"]);
  await store.delete(menu, "drink-0");
  assert.equal(await store.get(menu, "drink-0"), null);
  assert.deepEqual(await keys(["home"]), ["drink-0"]);

  // As words of prose, these names would match each other.
  const users = ["rené", "rene", "Rene", "田中太郎", "田中", "김민준", "김민", "jones", "jone", "will"];
  for (const user of users) {
    assert.equal(await store.get(["users", user], "profile"), null);
    await store.put(["users", user], "profile", { text: "tea", user });
    await store.put([user], "note", { text: "tea", user });
  }
  for (const user of users)
    assert.equal((await store.get(["users", user], "profile")).value.user, user);
  const notes = await store.search(["田中太郎"], { query: "tea", limit: 50 });
  assert.deepEqual(new Set(notes.map((item) => item.value.user)), new Set(["田中太郎"]));
}

async function mem0(provider, address) {
  const { Memory } = require("mem0ai/oss");
  const noModel = { invoke: async () => assert.fail("no fact is to be inferred") };
  const open = () =>
    new Memory({
      embedder: { provider: "langchain", config: { model: embeddings } },
      llm: { provider: "langchain", config: { model: noModel } },
      disableHistory: true,
      vectorStore: {
        provider,
        config: { collectionName: "likes", embeddingModelDims: AXES.length + 1, [address]: url },
      },
    });
  const texts = ({ results }) => results.map((each) => each.memory);
  const of = (user_id) => ({ filters: { user_id }, topK: 2 });

  let memory = open();
  for (const [n, text] of DRINKS.entries())
    await memory.add(text, { userId: n < 3 ? "eve@example.org" : "guest-2", infer: false });
  assert.deepEqual(texts(await memory.search("tea", of("eve@example.org"))), DRINKS.slice(0, 2));
  // The store for Redis makes its index anew at each start, and queries it at once.
  memory = open();
  assert.deepEqual(texts(await memory.search("coffee", of("guest-2"))), ["coffee", "coffee, ice"]);
  await memory.deleteAll({ userId: "guest-2" });
  assert.deepEqual(texts(await memory.getAll(of("guest-2"))), []);
  assert.equal(texts(await memory.getAll(of("eve@example.org"))).length, 2);
}

async function redisOm() {
  const { EntityId, Repository, Schema } = require("redis-om");
  const client = await connect();
  for (const dataStructure of [undefined, "HASH"]) {
    const fields = {
      name: { type: "text" },
      parts: { type: "string[]" },
      price: { type: "number", sortable: true },
      isHot: { type: "boolean" },
    };
    const schema = new Schema(`drink-${dataStructure}`, fields, dataStructure && { dataStructure });
    const drinks = new Repository(schema, client);
    const ids = async (search) => (await search.return.all()).map((each) => +each[EntityId]);
    const where = (field) => drinks.search().where(field);

    for (const [n, name] of DRINKS.entries())
      await drinks.save(String(n), { name, parts: name.split(", "), price: 9 - n, isHot: n !== 3 });
    await drinks.createIndex();
    assert.deepEqual(await ids(where("name").matches("coffees")), [4, 3]); // the shorter text first
    assert.deepEqual(await ids(where("name").matchesExactly("milk sugar")), [2]);
    assert.deepEqual(await ids(where("parts").contains("tea").and("price").lt(9)), [1, 2]);
    assert.deepEqual(await ids(where("isHot").is.false().or("parts").contains("honey")), [3, 5]);
    assert.deepEqual(await ids(where("parts").not.contains("tea").sortAscending("price")), [5, 4, 3]);
    await drinks.remove("0");
    assert.equal(await drinks.search().return.count(), DRINKS.length - 1);
    await drinks.dropIndex();
    await drinks.dropIndex();
  }
}

async function redisOmPoints() {
  const { Repository, Schema } = require("redis-om");
  const client = await connect();
  for (const dataStructure of ["JSON", "HASH"]) {
    const fields = { name: { type: "text" }, stall: { type: "point" } };
    const schema = new Schema(`stall-${dataStructure}`, fields, { dataStructure });
    const stalls = new Repository(schema, client);
    const ids = async (search) => (await search.return.allIds()).map(Number).sort();
    const where = (field) => stalls.search().where(field);
    const near = (circle) => circle.origin(-3, 40).radius(250).kilometers;

    await stalls.createIndex();
    for (const [n, name] of DRINKS.entries())
      await stalls.save(String(n), { name, stall: { longitude: -3, latitude: 40 + n } });
    assert.deepEqual(await ids(where("stall").inRadius(near)), [0, 1, 2]);
    assert.deepEqual(await ids(where("stall").not.inRadius(near)), [3, 4, 5]);
    assert.deepEqual(await ids(where("name").matches("cofee", { fuzzyMatching: true })), [3, 4]);
  }
}

async function nodeRedis() {
  const client = await connect();
  const { ft } = client;
  await ft.create("menu", { text: "TEXT", base: "TAG", price: "NUMERIC" });
  for (const [price, text] of DRINKS.entries())
    await client.hSet(`drink:${price}`, { text, base: text.split(",")[0], price });

  const STEPS = [
    { type: "GROUPBY", properties: "@base", REDUCE: { type: "SUM", property: "@price", AS: "sum" } },
    { type: "SORTBY", BY: "@sum" },
  ];
  const sums = ({ results }) => results.map((row) => `${row.base} ${row.sum}`);
  assert.deepEqual(sums(await ft.aggregate("menu", "*", { STEPS })), ["tea 3", "lemon 5", "coffee 7"]);
  assert.deepEqual(await ft.tagVals("menu", "base"), ["coffee", "lemon", "tea"]);
  assert.match(await ft.explain("menu", "tea -milk"), /^INTERSECT \{\n/);

  const marks = { HIGHLIGHT: true, SUMMARIZE: { LEN: 2, SEPARATOR: "~" } };
  assert.equal((await ft.search("menu", "sugar", marks)).documents[0].value.text, "milk, <b>sugar</b>~");
  const { results, profile } = await ft.profileSearch("menu", "tea");
  const iterators = new Map(profile).get("Iterators profile"); // names and values in turn
  assert.deepEqual([results.total, iterators[iterators.indexOf("Counter") + 1]], [3, 3]);
  assert.equal(sums((await ft.profileAggregate("menu", "*", { STEPS })).results).length, 3);

  const v = { type: "VECTOR", ALGORITHM: "FLAT", TYPE: "FLOAT32", DIM: 1, DISTANCE_METRIC: "L2" };
  const blob = (number) => Buffer.from(new Float32Array([number]).buffer);
  await ft.create("both", { text: "TEXT", v });
  await client.hSet("drink:4", { v: blob(1) });
  const both = await ft.hybrid("both", {
    SEARCH: { query: "sugar" },
    VSIM: { field: "@v", vector: "$v", method: { type: "KNN", K: 3 } },
    PARAMS: { v: blob(2) },
  });
  assert.deepEqual([both.totalResults, both.results.map((row) => row.__key)], [2, ["drink:2", "drink:4"]]);
}

async function glide() {
  const { GlideClient, GlideFt } = require("@valkey/valkey-glide");
  const client = await GlideClient.createClient({
    addresses: [{ host: "127.0.0.1", port: +port }],
    requestTimeout: 20000,
  });
  await GlideFt.create(client, "drinks", [{ type: "TAG", name: "parts" }]);
  for (const [n, parts] of DRINKS.entries()) await client.hset(`drink:${n}`, { parts });
  assert.deepEqual(await GlideFt.search(client, "drinks", "@parts:{ice}"), [
    1,
    [{ key: "drink:3", value: [{ key: "parts", value: "coffee, ice" }] }],
  ]);
  assert.equal((await GlideFt.info(client, "drinks")).num_docs, DRINKS.length);
  assert.deepEqual(await GlideFt.list(client), ["drinks"]);
}

const APPLICATIONS = {
  langchain,
  "langgraph-checkpoints": langgraphCheckpoints,
  "langgraph-store": langgraphStore,
  "mem0-redis": () => mem0("redis", "redisUrl"),
  "mem0-valkey": () => mem0("valkey", "valkeyUrl"),
  "redis-om": redisOm,
  "redis-om-points": redisOmPoints,
  "node-redis": nodeRedis,
  glide,
};

APPLICATIONS[application]()
  .then(() => assert.deepEqual(logged, []))
  .then(
    () => console.log("done"),
    (error) => console.log("failed:", error, logged),
  )
  .finally(() => process.exit());
