// The status page: polls status.json once a second while it is visible, and shows it.
//
// Each part of the page is a function from the status to a description of elements. `patch` changes
// only what differs, so nothing flickers, and focus, selection and scrolling stay. Texts reach the
// document only as text nodes and attribute values; the Content-Security-Policy forbids the rest.

const POLL_MS = 1000;
const TIMEOUT_MS = 4000; // the server reports a blocked event loop after two seconds
const SLOT_COUNT = 16384;
const MAP_RUNS_MAX = 512; // a slot map with more runs is drawn in so many cells
const LARGE_NODES = 16; // from so many nodes on there are an overview and filters
const EVENTS_FOLDED = 8;
const WORK_ROWS_MAX = 12;
const INDEXES_FOLDED = 12;
const RANGES_FOLDED = 8;
const LINKS_MAX = 5;
const HUES = 6;
const GRAPH_MS = 300000;
const GRAPH_GAP_MS = 5000; // the line breaks where nothing was collected for so long
const GRAPH_WIDTH = 300;
const GRAPH_HEIGHT = 40;
const REPEAT_MS = 5000; // nodes that say the same within this time get one entry
// The next two limits equal those in health.c.
const ACK_AGE_MAX_MS = 5000;
const STANDBY_AGE_MAX_MS = 30000;
const LEVELS = ["ok", "unknown", "changing", "warning", "critical"];

const view = { status: null, failure: null, isPaused: false, showsAllEvents: false,
               showsAllIndexes: false, showsAllRanges: false, samples: [], finding: null,
               owners: null, login: null, hasLoginFailed: false };

// ---- elements ----

const byId = id => document.getElementById(id);

const SVG_TAGS = ["svg", "path"];
const create = tag => (SVG_TAGS.includes(tag)
  ? document.createElementNS("http://www.w3.org/2000/svg", tag) : document.createElement(tag));

// h("td.lag", {title: "..."}, children...). Children that are null, false or "" are left out.
function h(selector, attributes, ...children) {
  const [tag, ...classes] = selector.split(".");
  const all = { class: classes.filter(Boolean).join(" ") || null, ...attributes };
  return { tag, attributes: all, children };
}

function patchAttributes(element, { style = {}, ...attributes }) {
  for (const name of element.getAttributeNames())
    if (name !== "style" && attributes[name] == null) element.removeAttribute(name);
  for (const [name, value] of Object.entries(attributes))
    if (value != null && element.getAttribute(name) !== String(value))
      element.setAttribute(name, value);
  for (const name of ["left", "width"]) element.style[name] = style[name] ?? "";
}

function patch(parent, ...children) {
  const wanted = children.flat(Infinity).filter(child => child || child === 0);
  wanted.forEach((child, index) => {
    const old = parent.childNodes[index];
    let node = old;
    if (old?.nodeName.toLowerCase() !== (child.tag ?? "#text")) {
      node = child.tag ? create(child.tag) : document.createTextNode("");
      if (old) old.replaceWith(node);
      else parent.append(node);
    }
    if (child.tag) {
      patchAttributes(node, child.attributes);
      patch(node, child.children);
    } else if (node.data !== String(child)) {
      node.data = child;
    }
  });
  while (parent.childNodes.length > wanted.length) parent.lastChild.remove();
}

const mark = level => h(`span.mark.${level}`, { "aria-hidden": "true" });
const percent = share => `${(100 * Math.min(share, 1)).toFixed(3)}%`;
const meter = (share, attributes, kind = "") =>
  h(`span.meter.${kind}`, attributes, h("span", { style: { width: percent(share) } }));

// ---- words and numbers ----

const sum = (list, of) => list.reduce((total, item) => total + of(item), 0);
const integer = number => number.toLocaleString("en-US");
const plural = (count, noun) => `${integer(count)} ${noun}${count === 1 ? "" : "s"}`;

function scaled(number, base, units) {
  let unit = 0;
  for (; number >= 999.5 && unit < units.length - 1; unit++) number /= base;
  return number.toFixed(unit > 0 && number < 99.95 ? 1 : 0) + units[unit];
}

const bytes = count => scaled(count, 1024, [" B", " KiB", " MiB", " GiB", " TiB"]);
const amount = count => (count < 1e5 ? integer(count) : scaled(count, 1000, ["", "k", "M", "G"]));

function duration(ms) {
  const seconds = Math.round(ms / 1000);
  if (seconds < 120) return `${seconds} s`;
  if (seconds < 7200) return `${Math.round(seconds / 60)} min`;
  return seconds < 172800 ? `${Math.round(seconds / 3600)} h` : `${Math.round(seconds / 86400)} d`;
}

const clock = ms => new Date(ms).toLocaleTimeString("en-GB");

const isSameDay = (ms, nowMs) => new Date(ms).toDateString() === new Date(nowMs).toDateString();
const day = ms => new Date(ms).toLocaleDateString("en-GB", { day: "numeric", month: "short" });
const when = (ms, nowMs) => (isSameDay(ms, nowMs) ? clock(ms) : `${day(ms)} ${clock(ms)}`);
const moment = (ms, nowMs) =>
  when(ms, nowMs) + (isSameDay(ms, nowMs) ? `.${String(ms % 1000).padStart(3, "0")}` : "");
const nanoseconds = ns => scaled(ns, 1000, [" ns", " µs", " ms", " s"]);
const milliseconds = ms => (ms < 120000 ? scaled(ms, 1000, [" ms", " s"]) : duration(ms));

// A node that has met no other does not know its own IP address.
const nameOf = node =>
  node.name ?? (node.address.startsWith(":") ? `port ${node.address.slice(1)}` : node.address);

// Sentences of the server name nodes by id and address. Here they have the names of the table, and
// a command for any node has this one's address.
function withNames(text, model) {
  const own = model.nodes[0].address;
  if (!own.startsWith(":")) text = text.replace("recover HOST:PORT", `recover ${own}`);
  return text.replace(/\b([0-9a-f]{40})\b( \([^()\s]*:\d+\))?/g, (_, id, address) =>
    (model.byId.has(id) ? nameOf(model.byId.get(id)) : id.slice(0, 8) + (address ?? "")));
}

// ---- the model: nodes grouped into shards ----

const isMissing = node => node.state !== "up" && node.state !== "unknown";

// Returns a node's state as [level, word].
function stateOf(node) {
  if (node.state === "unknown") return ["unknown", "Unknown"];
  if (node.state === "down") return ["critical", "Down"];
  // Without a majority nobody is marked FAIL, however long it has been dead.
  if (node.state === "suspected") return ["critical", "Suspected"];
  if (node.state === "unreachable") return ["warning", "No answer"];
  if (node.stats?.loading) return ["changing", "Loading"];
  if (node.link === "syncing") return ["changing", "Syncing"];
  // A primary that is well also refuses while the cluster is down, but it is not the cause.
  if (node.slots_refused) return [node.shard_down ? "critical" : "warning", "Not serving"];
  if (node.stats?.problem) return [node.slot_count > 0 ? "critical" : "warning", "Not serving"];
  if (node.stats?.nearly_full) return ["warning", "Memory full"];
  if (node.link === "down") return ["warning", "Link down"];
  if (node.lag?.ack_age_ms > ACK_AGE_MAX_MS) return ["warning", "Lagging"];
  return node.draining ? ["changing", "Draining"] : ["ok", "Up"];
}

const severity = node => LEVELS.indexOf(stateOf(node)[0]);

// The primary that stands for the node's shard. A failed primary stays with its successor.
function headOf(node, nodes, owners) {
  const head = nodes[node.primary] ?? node;
  return head.slot_count > 0 ? head : owners.get(head.shard) ?? head;
}

// Shards are numbered by their first slots, and by nothing that a tab remembers, so all viewers see
// the same numbers.
function numberShards(shards) {
  const key = shard => shard.head.shard ?? shard.head.id;
  const place = shard => shard.ranges[0]?.[0] ?? SLOT_COUNT;
  shards.sort((a, b) => place(a) - place(b) || (key(a) < key(b) ? -1 : 1));
  shards.forEach((shard, index) => {
    shard.number = index + 1;
    shard.hue = `hue-${index % HUES}`;
  });
}

function modelOf(status) {
  const { nodes, cluster } = status;
  const model = { status, nodes, cluster, byId: new Map(nodes.map(node => [node.id, node])) };
  model.moves = nodes.flatMap(source => (source.stats?.moves ?? []).map(m => ({ source, ...m })));
  const byRole = (a, b) => (a.role !== "primary") - (b.role !== "primary") ||
    nameOf(a).localeCompare(nameOf(b), "en", { numeric: true });
  if (!cluster) return { ...model, shards: [], others: [...nodes].sort(byRole) };

  const owners = new Map(nodes.filter(n => n.slot_count > 0 && n.shard).map(n => [n.shard, n]));
  const groups = new Map();
  for (const node of nodes) {
    const head = headOf(node, nodes, owners);
    if (!groups.has(head)) groups.set(head, { head, nodes: [], ranges: [] });
    groups.get(head).nodes.push(node);
  }
  for (const [first, last, owner] of cluster.slots)
    groups.get(nodes[owner])?.ranges.push([first, last]);
  const isShard = group => group.head.slot_count > 0 || group.nodes.length > 1 ||
    model.moves.some(move => move.target === group.head.id);
  const shards = [...groups.values()].filter(isShard);
  for (const shard of shards)
    shard.nodes.sort((a, b) => (b === shard.head) - (a === shard.head) || byRole(a, b));
  numberShards(shards);
  const others = [...groups.values()].filter(group => !isShard(group)).flatMap(g => g.nodes);
  return { ...model, groups, shards, others: others.sort(byRole) };
}

// ---- health and totals ----

// The verdict calls nodes by their addresses.
function summaryOf(status, model) {
  return withNames(status.health.summary, model).replace(/\S+:\d+/g, address =>
    status.nodes.find(node => node.address === address)?.name ?? address);
}

function remedyOf({ health, cluster, time }) {
  const until = cluster?.health.summary === health.summary && cluster.health.until;
  return health.remedy && [h("b", {}, "What to do: "), `${health.remedy}.`,
                           until && ` The wait ends by ${when(until, time)}.`];
}

// Where the server does not know when a finding began, the page tells when it first saw it.
function noteFinding({ health, time }) {
  const key = `${health.impact} ${health.remedy}`;
  if (view.finding?.key !== key) view.finding = { key, time };
}

function sinceOf({ health, time }) {
  if (!health.remedy) return "";
  return health.since ? `since ${when(health.since, time)} (${duration(time - health.since)})`
    : `since ${when(view.finding.time, time)} or earlier`;
}

// The pages of the other nodes that were up when this one last answered.
function linksOf(status) {
  const links = status.nodes.slice(1)
    .filter(node => node.state === "up" && node.stats?.details?.page_port)
    .slice(0, LINKS_MAX).map(node => h("a",
      { href: `http://${node.address.replace(/\d+$/, node.stats.details.page_port)}/` },
      h("bdi", {}, nameOf(node))));
  return links.length > 0 &&
    [h("b", {}, "Ask another node: "), links.map((link, index) => [index > 0 && ", ", link])];
}

function showHealth(model) {
  const { failure, status } = view;
  const level = failure ? "unknown" : status.health.level;
  const headline = failure ? failure.summary : status.health.impact;
  const since = failure ? "" : sinceOf(status);
  // The time goes with what is wrong: the first line if clients suffer, or else the finding.
  const isServed = headline === "All requests are served";
  const age = status ? ` What is shown below is from ${clock(status.time)}.` : "";
  byId("health").dataset.level = level;
  patch(byId("impact"), headline);
  patch(byId("since"), !isServed && since);
  patch(byId("summary"), !failure && summaryOf(status, model),
        isServed && since && h("span.muted", {}, ` ${since}`));
  patch(byId("remedy"), failure ? status && linksOf(status) : remedyOf(status));
  patch(byId("survival"),
        failure ? failure.detail + age : withNames(status.health.survival, model));
  byId("content").classList.toggle("stale", failure !== null);
  const title = isServed ? summaryOf(status, model) : headline;
  document.title = `${title} · ${status?.cluster?.name ?? "Eir"}`;
}

function showFrame({ status, cluster, nodes }) {
  const kind = cluster?.client_mode === "standalone" ? "standalone client mode" : null;
  const facts = cluster ? [`${cluster.mode} mode`, kind].filter(Boolean).join(", ") : null;
  patch(byId("subject"), cluster ? cluster.name ?? "Cluster" : "Stand-alone server",
        facts && h("span.muted", {}, ` · ${facts}`));
  patch(byId("source"), view.isPaused && "Paused. ",
        cluster ? ["As seen by ", h("bdi", {}, nameOf(nodes[0])), " at "] : "Updated at ",
        clock(status.time));
  patch(byId("version"), `Eir ${status.version}`);
}

// Notes when slots last changed their owners.
function noteOwners({ nodes, time }) {
  const key = nodes.filter(node => node.slot_count > 0)
    .map(node => `${node.shard}:${node.slot_count}`).sort().join();
  if (view.owners?.key !== key) view.owners = { key, time: view.owners ? time : 0 };
}

// Nodes report at different times, so keys that change their owner may count twice, or not at all.
const areSumsRough = ({ status, cluster, nodes, moves }) =>
  moves.length > 0 || (cluster?.plan?.state === "changing" && cluster.plan.slots_to_move > 0) ||
  nodes.some(node => node.stats && status.time - node.stats.age_ms <= view.owners.time + POLL_MS);

// A sum over nodes of which some have not reported is a lower bound.
function total(nodes, of, format, isRough = false) {
  const known = nodes.filter(node => node.stats);
  if (known.length === 0 && nodes.length > 0) return h("small", {}, "unknown");
  const sign = known.length < nodes.length ? "≥ " : isRough ? "≈ " : "";
  return sign + format(sum(known, node => of(node.stats)));
}

const running = ({ cluster, nodes }) =>
  (cluster ? nodes.filter(node => !isMissing(node)) : [nodes[0]]);

function showTotals(model) {
  const { cluster, nodes, shards } = model;
  const outOf = (part, whole) => [part, h("small", {}, ` of ${whole}`)];
  const counted = running(model);
  const owners = cluster ? nodes.filter(node => node.slot_count > 0) : counted;
  const own = nodes[0].stats;
  const figures = cluster ? [
    ["Shards", cluster.plan && cluster.plan.shards !== shards.length
      ? [shards.length, h("small", {}, ` → ${cluster.plan.shards}`)] : shards.length],
    ["Nodes up", outOf(counted.length, nodes.length)],
    ["Voters up", outOf(cluster.voters_reachable, cluster.voters)],
  ] : [
    ["Role", nodes[0].role === "primary" ? "Primary" : "Replica"],
    ["Uptime", duration(own.uptime_s * 1000)],
    ["Clients", amount(own.clients)],
  ];
  const isRough = areSumsRough(model);
  figures.push(["Keys", [total(owners, stats => stats.keys, amount, isRough),
                         isRough && h("small", {}, " while slots move")]]);
  patch(byId("totals"), figures.map(([name, value]) =>
    h("div", {}, h("dt", {}, name), h("dd", {}, value))));
}

// ---- graphs: the page collects their samples while it is open ----

const GRAPHS = [["requests", "Commands/s", amount], ["errors", "Errors/s", amount],
                ["latency", "Latency", nanoseconds], ["memory", "Memory", bytes]];

function collectSample(status) {
  if (view.samples.at(-1)?.time === status.time) return;
  const all = status.nodes.map(node => node.stats).filter(Boolean);
  const detailed = all.filter(stats => stats.details);
  const timed = sum(detailed, stats => stats.commands_per_s);
  const busyNs = sum(detailed, stats => stats.commands_per_s * stats.details.command_ns);
  view.samples = view.samples.filter(({ time }) =>
    time < status.time && time >= status.time - GRAPH_MS);
  view.samples.push({
    time: status.time,
    requests: sum(running(status), node => node.stats?.commands_per_s ?? 0),
    errors: sum(detailed, stats => stats.details.errors_per_s),
    latency: timed > 0 ? busyNs / timed : null,
    memory: sum(all, stats => stats.used_bytes),
  });
}

// The scale begins at zero, and the time ends with the last sample.
function lineOf(samples, key, top, spanMs) {
  const end = samples.at(-1).time;
  return samples.map((sample, index) => {
    if (sample[key] === null) return "";
    const last = samples[index - 1];
    const x = GRAPH_WIDTH * (1 - (end - sample.time) / spanMs);
    const y = GRAPH_HEIGHT * (1 - sample[key] / (top || 1));
    const point = `${x.toFixed(1)} ${y.toFixed(1)}`;
    const goesOn = last && last[key] !== null && sample.time - last.time < GRAPH_GAP_MS;
    return goesOn ? `L${point}` : `M${point}h0`;
  }).join("");
}

function showGraphs(model) {
  const { samples } = view;
  const sums = { requests: total(running(model), stats => stats.commands_per_s, amount),
                 memory: total(running(model), stats => stats.used_bytes, bytes) };
  const minutes = Math.ceil((samples.at(-1).time - samples[0].time) / 60000) || 1;
  patch(byId("graphs"), GRAPHS.map(([key, name, format]) => {
    const top = Math.max(...samples.map(sample => sample[key] ?? 0));
    const now = samples.at(-1)[key];
    return h(`figure.${key === "errors" && top > 0 ? "errors" : ""}`, {},
      h("figcaption", {}, h("span", {}, name), " ",
        h("b", {}, sums[key] ?? (now === null ? "–" : format(now)))),
      h("svg", { viewBox: `0 0 ${GRAPH_WIDTH} ${GRAPH_HEIGHT}`, preserveAspectRatio: "none",
                 "aria-hidden": "true" },
        h("path", { d: lineOf(samples, key, top, minutes * 60000) })),
      h("small", {}, `last ${minutes} min, peak ${format(top)}`));
  }));
}

// ---- the slot map ----

const isLost = node => isMissing(node) || node.shard_down;
const isServing = node => !isLost(node) && !node.slots_refused;

// [first, last, owner] for all slots, with the owner -1 where there is none.
function runsOf(slots) {
  const owners = new Int16Array(SLOT_COUNT).fill(-1);
  for (const [first, last, owner] of slots) owners.fill(owner, first, last + 1);
  const step = slots.length > MAP_RUNS_MAX ? SLOT_COUNT / MAP_RUNS_MAX : 1;
  const runs = [];
  for (let slot = 0; slot < SLOT_COUNT; slot += step) {
    if (runs.at(-1)?.[2] === owners[slot]) runs.at(-1)[1] += step;
    else runs.push([slot, slot + step - 1, owners[slot]]);
  }
  return runs;
}

function showSlots({ cluster, nodes, groups, moves }) {
  byId("slots-section").hidden = !cluster || cluster.client_mode === "standalone";
  if (byId("slots-section").hidden) return;
  const slotPixels = byId("slots").clientWidth / SLOT_COUNT;
  const place = (first, last) =>
    ({ left: percent(first / SLOT_COUNT), width: percent((last - first + 1) / SLOT_COUNT) });
  const runs = runsOf(cluster.slots).map(([first, last, owner]) => {
    const shard = groups.get(nodes[owner]);
    const pixels = (last - first + 1) * slotPixels;
    const name = shard ? `Shard ${shard.number}` : "No owner";
    const label = pixels > 70 ? name : pixels > 20 && shard?.number;
    const [look, state] = !shard || isLost(shard.head) ? ["lost", ", not served"]
      : isServing(shard.head) ? [shard.hue, ""] : ["held", ", refused while the cluster is down"];
    const title = `${name}: slots ${first}–${last}${state}`;
    return h(`div.run.${look}.${pixels > 5 ? "wide" : ""}`, { style: place(first, last), title },
             h("span", {}, label));
  });
  patch(byId("slots"), runs, moves.map(move => move.slots.map(([first, last]) =>
    h("div.moving", { style: place(first, last), title: `Moving: slots ${first}–${last}` }))));

  const served = sum(nodes, node => (isServing(node) ? node.slot_count : 0));
  const held = sum(nodes, node => (isServing(node) || isLost(node) ? 0 : node.slot_count));
  const lost = SLOT_COUNT - served - held;
  const moving = sum(moves, move => move.slot_count);
  const note = [
    served === SLOT_COUNT ? `all ${integer(SLOT_COUNT)} are served` : `${integer(served)} served`,
    lost > 0 && `${integer(lost)} not served (crossed)`,
    held > 0 && `${integer(held)} refused while the cluster is down (grey)`,
    moving > 0 && `${integer(moving)} moving (striped)`,
  ].filter(Boolean).join(", ");
  patch(byId("slots-note"), note);
  byId("slots").setAttribute("aria-label", `Slot map: ${note}. The table lists the ranges.`);
}

// ---- the standby ----

const PAIR_ROLES = { active: "this cluster is active, and its standby is",
                     yielding: "this cluster is yielding to",
                     standby: "this cluster is the standby of" };
const STANDBY_STATES = { down: ["warning", "Link down"], reshaping: ["changing", "Reshaping"],
                         stopped: ["critical", "Stopped"],
                         syncing: ["changing", "Syncing"], streaming: ["ok", "Streaming"] };

function standbyRow({ number, head }) {
  const { state, age_ms: ageMs, obstacle } = head.stats?.standby ?? {};
  const [level, word] = STANDBY_STATES[state] ?? ["unknown", "Unknown"];
  const isOld = ageMs > STANDBY_AGE_MAX_MS && level !== "critical";
  return h("li", {},
    h("span", {}, h("b", {}, `Shard ${number}`), obstacle && `: ${obstacle}`),
    h("span", {}, mark(isOld ? "warning" : level), word),
    h("span", {}, ageMs == null ? "age unknown" : `${milliseconds(ageMs)} old`));
}

function showStandby({ cluster, shards }) {
  const pair = cluster?.standby;
  byId("standby-section").hidden = !pair;
  if (!pair) return;
  patch(byId("standby-note"), `${PAIR_ROLES[pair.role]} ${pair.peer}`);
  patch(byId("standby"), shards.filter(shard => shard.head.slot_count > 0).map(standbyRow));
}

// ---- moves and syncs ----

const named = node => h("b", {}, h("bdi", {}, node ? nameOf(node) : "another node"));

// `share` is null where the progress is unknown.
function workRow(what, share, text) {
  const attributes = { role: "progressbar", "aria-label": text,
                       "aria-valuenow": share === null ? null : Math.round(100 * share) };
  return h("li", {}, h("span", {}, what), meter(share ?? 0, attributes), h("span", {}, text));
}

function keysRow(what, done, all) {
  const share = all > 0 ? Math.min(done / all, 1) : 0;
  return workRow(what, share, `${Math.floor(100 * share)}% of ${amount(all)} keys`);
}

function moveRow(move, model) {
  const what = [`Move ${plural(move.slot_count, "slot")} from `, named(move.source), " to ",
                named(model.byId.get(move.target))];
  if (move.phase === "copying") return keysRow(what, move.keys_copied, move.keys_total);
  return workRow(what, { waiting: 0, "key by key": null, "catching up": 1, "handing over": 1 }[
    move.phase], move.phase);
}

function syncRow(node, model) {
  const primary = model.nodes[node.primary];
  const what = ["Full sync of ", named(node), " from ", named(primary)];
  if (!node.stats) return workRow(what, null, "progress unknown");
  if (!primary?.stats) return workRow(what, null, `${amount(node.stats.synced_keys)} keys so far`);
  return keysRow(what, node.stats.synced_keys, primary.stats.keys);
}

function showWork(model) {
  const plan = model.cluster?.plan;
  const rows = [...model.moves.map(move => moveRow(move, model)),
                ...model.nodes.filter(n => n.link === "syncing").map(n => syncRow(n, model))];
  const hidden = rows.splice(WORK_ROWS_MAX).length;
  const isPlanned = plan?.state === "changing";
  byId("work-section").hidden = rows.length === 0 && !isPlanned;
  patch(byId("work-note"), isPlanned && [
    `towards ${plural(plan.shards, "shard")} with ${plural(plan.replicas, "replica")} each`,
    plan.slots_to_move > 0 && `; ${plural(plan.slots_to_move, "slot")} still to move`]);
  if (rows.length === 0) rows.push(h("li", {}, h("span", {}, "Waiting for the next step")));
  patch(byId("work"), rows, hidden > 0 && h("li", {}, h("span", {}, `and ${hidden} more`)));
}

// ---- search indexes ----

// Returns what is not well with an index, as pairs of a level and a text.
function troublesOf(index, model) {
  const at = (level, what, ids) => ids.length > 0 && [level, [
    `${what} `, ids.slice(0, LINKS_MAX).map((id, i) => [i > 0 && ", ", named(model.byId.get(id))]),
    ids.length > LINKS_MAX && ` and ${ids.length - LINKS_MAX} more`]];
  const silent = index.complete ? []
    : model.nodes.filter(node => node.slot_count > 0 && (!node.stats || node.stats.loading));
  const isAway = node => isMissing(node) || node.stats?.loading;
  return [
    at("critical", "missing at", index.missing_at),
    at("critical", "defined differently at", index.differs_at),
    at("critical", "lacks the shard of", silent.filter(isAway).map(node => node.id)),
    index.state === "paused" && ["critical", "paused for want of memory"],
    index.state === "building" && ["changing", "being built"],
    index.failures > 0 && ["warning", `has rejected values ${plural(index.failures, "time")}`],
    at("unknown", "no figures from", silent.filter(node => !isAway(node)).map(node => node.id)),
  ].filter(Boolean);
}

function indexRow({ index, troubles, rank }, isRough) {
  const sign = !index.complete ? "≥ " : isRough ? "≈ " : "";
  return h("li", {},
    h("span", {}, mark(LEVELS[rank]), h("b", {}, h("bdi", {}, index.name ?? "An index")),
      index.db > 0 && ` in database ${index.db}`,
      troubles.map(([, text], place) => [place > 0 ? "; " : ": ", text])),
    h("span", {}, `${sign}${amount(index.documents)} document${index.documents === 1 ? "" : "s"}`),
    h("span", {}, `${sign}${bytes(index.bytes)}`));
}

// The indexes whose queries fail come first, and then the largest.
function showIndexes(model) {
  const all = model.status.indexes.map(index => {
    const troubles = troublesOf(index, model);
    const rank = Math.max(0, ...troubles.map(([level]) => LEVELS.indexOf(level)));
    return { index, troubles, rank, fails: LEVELS[rank] === "critical" };
  }).sort((a, b) => b.fails - a.fails || b.index.bytes - a.index.bytes);
  byId("indexes-section").hidden = all.length === 0;
  byId("index-filter").hidden = all.length <= INDEXES_FOLDED;

  const plain = text => text.normalize().toLowerCase();
  const word = byId("index-filter").hidden ? "" : plain(byId("index-filter").value.trim());
  const found = all.filter(({ index }) => plain(index.name ?? "").includes(word));
  // A small index that is being built or has rejected values stays in sight.
  const few = found.filter((row, place) => place < INDEXES_FOLDED || (row.rank > 1 && !row.fails));
  const rows = view.showsAllIndexes ? found : few;
  patch(byId("indexes-note"), all.length > 1 && `${integer(all.length)}, largest first`);
  byId("more-indexes").hidden = few.length === found.length;
  patch(byId("more-indexes"),
        view.showsAllIndexes ? "Show fewer" : `Show ${integer(found.length - few.length)} more`);
  const isRough = areSumsRough(model);
  patch(byId("indexes"), rows.map(row => indexRow(row, isRough)),
        rows.length === 0 && h("li.empty", {}, "No index matches"));
}

// ---- usage ----

const USAGE_KINDS = [["databases", "Database"], ["tags", "Hash tag"], ["prefixes", "Prefix"]];

// The bar shows the share of the memory or of the CPU time, whichever is greater. As in usage.c,
// the CPU time of a nearly idle cluster counts for little.
const usageShare = (row, usage) => Math.max(row.bytes / Math.max(usage.bytes, 1),
                                            row.cpu_us_per_s / Math.max(usage.cpu_us_per_s, 50000));

// One database alone would only repeat the totals.
const usageRowsOf = ({ usage }) => (usage ? USAGE_KINDS : []).flatMap(([kind, title]) =>
  (kind === "databases" && usage.databases.length === 1 ? [] : usage[kind])
    .filter(row => usageShare(row, usage) >= 0.01).map(row => ({ title, row })));

function usageRow({ title, row }, usage) {
  const name = row.name === undefined ? h("b", {}, row.db)
    : [row.name === null ? h("span.muted", {}, "(name hidden)") : h("b", {}, h("bdi", {}, row.name)),
       row.db > 0 && ` in database ${row.db}`];
  const figures = [row.bytes > 0 && bytes(row.bytes),
                   row.cpu_us_per_s >= 500 && `${(row.cpu_us_per_s / 1e4).toFixed(1)}% of a core`];
  return h("li", {}, h("span", {}, `${title} `, name),
           meter(usageShare(row, usage), { "aria-hidden": "true" }),
           h("span", {}, figures.filter(Boolean).join(" · ")));
}

function showUsage({ status }) {
  const rows = usageRowsOf(status);
  byId("usage-section").hidden = rows.length === 0;
  patch(byId("usage-note"), "largest first, estimated",
        status.usage?.complete === false && "; some shards have not reported");
  patch(byId("usage"), rows.map(row => usageRow(row, status.usage)));
}

// ---- the login for names ----

const isHidden = ({ name }) => name === null;
const namedRowsOf = status => [...status.indexes,
  ...usageRowsOf(status).map(({ row }) => row).filter(row => row.name !== undefined)];

// The form stands in the first section that hides names.
function showLogin({ status }) {
  const form = byId("login");
  const hidesIndexes = status.indexes.some(isHidden);
  const list = byId(hidesIndexes ? "indexes" : "usage");
  form.hidden = !namedRowsOf(status).some(isHidden);
  if (form.nextElementSibling !== list) list.before(form);
  patch(byId("login-note"), view.hasLoginFailed ? "That login shows no names."
    : hidesIndexes ? "A name is shown to users who may read the index."
    : "Names are shown to users who may read all keys and run USAGE.",
        location.protocol === "http:" && " This connection is not encrypted.");
}

// ---- hot keys ----

function showHotKeys({ status }) {
  const keys = status.hot_keys ?? [];
  byId("hot-section").hidden = keys.length === 0;
  patch(byId("hot"), keys.map(({ key, db, commands_per_s: rate }) => h("li", {},
    h("span", {}, h("b", {}, h("bdi", {}, key)), db > 0 && ` in database ${db}`),
    meter(rate / Math.max(keys[0].commands_per_s, 1), { "aria-hidden": "true" }),
    h("span", {}, `${amount(rate)} commands/s`))));
}

// ---- shards and nodes ----

const COLUMNS = { name: "Node", role: "Role", state: "State", zone: "Zone", lag: "Lag",
                  memory: "Memory", keys: "Keys", load: "Commands/s", files: "Persistence" };
const COLUMN_COUNT = Object.keys(COLUMNS).length;

const nothing = h("span.muted", {}, "–");

function unknown(node, model) {
  const why = isMissing(node) ? "The node does not answer"
    : !model.cluster ? "Only the nodes of a cluster report to each other"
    : node.eir ? "The node has not reported"
    : "Valkey nodes do not report this";
  return h("small", { title: why }, "unknown");
}

function lagOf(node) {
  if (node.role !== "replica") return nothing;
  if (!node.lag) return node.link === "syncing" || isMissing(node) ? nothing
    : h("small", { title: "Its primary has not reported it" }, "unknown");
  return node.lag.ack_age_ms > ACK_AGE_MAX_MS ? duration(node.lag.ack_age_ms)
    : h("span", { title: "Not acknowledged yet; a replica acknowledges once a second" },
        bytes(node.lag.bytes));
}

function memoryOf(stats) {
  if (stats.maxmemory_bytes === 0) return bytes(stats.used_bytes);
  const share = stats.used_bytes / stats.maxmemory_bytes;
  return h("div", { title: `maxmemory is ${bytes(stats.maxmemory_bytes)}` },
           bytes(stats.used_bytes), h("small", {}, ` ${Math.round(100 * share)}%`),
           meter(share, { "aria-hidden": "true" }, stats.nearly_full ? "full" : ""));
}

function persistenceOf({ details }, model) {
  const kinds = [details.aof && "AOF", details.snapshots && "RDB"].filter(Boolean);
  const age = details.last_backup && duration(Math.max(model.status.time - details.last_backup, 0));
  return [kinds.join(", ") || "None", " ",
          model.cluster && h("small", {}, age ? `backup ${age} ago` : "no backup")];
}

// What a node that is not well has to add to its state.
function troubleOf(node, model) {
  const { time } = model.status;
  if (!node.down_since) return node.stats?.problem || returnsOf(node.stats);
  return `${node.state === "down" ? "Down" : "No answer"} since ${when(node.down_since, time)} ` +
    `(${duration(time - node.down_since)})`;
}

function loadOf(stats) {
  const served = stats.reads_served_per_s;
  return [amount(stats.commands_per_s), served > 0 && [" ", h("small",
    { title: "Reads that other nodes have forwarded to this replica" }, `${amount(served)} reads`)]];
}

const returnsOf = stats => stats?.why_returned &&
  `Sends ${amount(stats.reads_returned_per_s)} reads a second back: ${stats.why_returned}`;

function roleOf(node, shard, model) {
  if (node.role === "witness") return "Witness";
  if (node.role === "replica") return "Replica";
  if (!model.cluster || node === shard?.head) return "Primary";
  return shard ? "Replaced" : "Spare";
}

function nodeRows(node, shard, model) {
  const [level, word] = stateOf(node);
  const { stats } = node;
  const figure = (column, value) => h(`td.${column}`, { "data-label": COLUMNS[column] }, value);
  const reported = of => (stats ? of(stats) : unknown(node, model));
  const notes = [node.name && !node.address.startsWith(":") && node.address,
                 stats?.details?.version, node === model.nodes[0] && "this node",
                 model.cluster && !node.eir && node.state === "up" && "Valkey"].filter(Boolean);
  const details = [node.id, stats && `up for ${duration(stats.uptime_s * 1000)}`,
                   stats && plural(stats.clients, "client")].filter(Boolean);
  const trouble = troubleOf(node, model);
  const vote = node.leader ? "leader" : node.voter && "voter";
  return [
    h(`tr.node.${level}.${node === shard?.head ? "primary" : ""}`, {},
      h("th.name", { scope: "row", title: details.join(", ") || null },
        h("bdi", {}, nameOf(node)), " ", h("small", {}, notes.join(" · "))),
      h("td.role", {}, h("span", {}, roleOf(node, shard, model)),
        vote && h("small", {}, ` · ${vote}`)),
      h("td.state", {}, mark(level), word),
      h("td.zone", {}, node.zone ? h("bdi", {}, node.zone) : nothing),
      figure("lag", lagOf(node)),
      figure("memory", reported(memoryOf)),
      figure("keys", reported(() => amount(stats.keys))),
      figure("load", reported(loadOf)),
      figure("files", reported(() => persistenceOf(stats, model)))),
    trouble && h(`tr.problem.${level}`, {}, h("td", { colspan: COLUMN_COUNT }, trouble)),
  ];
}

function rangesOf({ ranges }) {
  const shown = view.showsAllRanges ? ranges : ranges.slice(0, RANGES_FOLDED);
  const hidden = ranges.length - shown.length;
  return [shown.map(([first, last]) => (first === last ? first : `${first}–${last}`)).join(", "),
          ranges.length > RANGES_FOLDED && [" ", h("button", { type: "button" },
            hidden > 0 ? `Show ${integer(hidden)} more` : "Show fewer")]];
}

function shardTitle(shard, model) {
  const count = shard.head.slot_count;
  if (model.cluster.client_mode === "standalone") return h("b", {}, "Primary and replicas");
  return [h(`span.number.${shard.hue}`, {}), h("b", {}, `Shard ${shard.number}`), " ",
          h("span.muted", {}, count === 0 ? "no slots"
            : [`${plural(count, "slot")}: `, rangesOf(shard)])];
}

// A shard is shown whole if one of its nodes matches.
function isShown(nodes) {
  if (byId("filters").hidden) return true;
  const word = byId("filter").value.trim().toLowerCase();
  const matches = node => node.id?.startsWith(word) ||
    [node.name, node.address, node.zone].some(text => text?.toLowerCase().includes(word));
  return nodes.some(matches) && (!byId("troubled").checked || nodes.some(n => severity(n) > 0));
}

function nodeGroup(id, title, nodes, shard, model) {
  return nodes.length > 0 && isShown(nodes) && h("tbody", { id },
    h("tr.shard", {}, h("th", { colspan: COLUMN_COUNT, scope: "rowgroup" }, title)),
    nodes.map(node => nodeRows(node, shard, model)));
}

function showOverview({ shards }) {
  patch(byId("overview"), shards.map(shard => {
    const label = `Shard ${shard.number}: ${shard.nodes.map(n => stateOf(n)[1]).join(", ")}`;
    return h(`a.${LEVELS[Math.max(...shard.nodes.map(severity))]}`,
             { href: `#shard-${shard.number}`, title: label, "aria-label": label },
             h("b", {}, shard.number), shard.nodes.map(node => mark(stateOf(node)[0])));
  }), h("a.onward", { href: "#events-title" }, "Events ↓"));
}

function showNodes(model) {
  const isLarge = model.nodes.length >= LARGE_NODES;
  byId("filters").hidden = byId("overview").hidden = !isLarge;
  byId("nodes").classList.toggle("large", isLarge);
  showOverview(isLarge ? model : { shards: [] });
  const oldestMs = Math.max(...model.nodes.map(node => node.stats?.age_ms ?? 0));
  patch(byId("nodes-title"), model.cluster?.client_mode === "cluster" ? "Shards" : "Nodes");
  patch(byId("nodes-note"), oldestMs > 3000 && `figures are up to ${duration(oldestMs)} old`);
  const groups = [
    ...model.shards.map(shard =>
      nodeGroup(`shard-${shard.number}`, shardTitle(shard, model), shard.nodes, shard, model)),
    nodeGroup(null, h("b", {}, model.cluster ? "Without a shard" : "Replication"), model.others,
              null, model),
  ].filter(Boolean);
  if (groups.length === 0)
    groups.push(h("tbody", {},
                  h("tr", {}, h("td.empty", { colspan: COLUMN_COUNT }, "No node matches"))));
  patch(byId("nodes"), h("thead", {}, h("tr", {}, Object.entries(COLUMNS).map(([key, name]) =>
    h(`th.${key}`, { scope: "col" }, name)))), groups);
}

// ---- events ----

function timelineOf(event) {
  const steps = [["last heard", event.last_heard], ["detected", event.detected],
                 ["elected", event.elected], ["first write", event.first_write]]
    .filter(([, ms]) => ms);
  return steps.length > 1 && h("small", {}, steps.map(([name, ms], index) =>
    (index === 0 ? name : `${name} +${integer(ms - steps[0][1])} ms`)).join(" → "));
}

// What the nodes say on the way to a failover, and just after it.
const FAILOVER_STEPS = new RegExp("^(node-(failed|failure-reported|promoted)|election-|vote-|" +
  "promotion-|tenure-|fence-|first-write|(manual|planned)-failover-|follows-successor|" +
  "cluster-(down|state-changed)|primary-(lost|connecting|unreachable|mode-enabled)|" +
  "replication-id-changed|survival-changed|leader-changed|voters-changed)");

// What the nodes say while they meet and sync. Its outcome has an event, and so has a failure.
const ROUTINE_STEPS = new RegExp("^(node-met|own-address-changed|formation-waits|joined|" +
  "(leads|follows)-by-formation|primary-connecting|replication-id-changed|sync-requested|" +
  "partial-sync-(accepted|done)|full-sync-(requested|started|receiving|loaded))");

const isFailover = event => event.kind === "failover";
const startOf = failover => failover.last_heard ?? failover.detected ?? failover.time;
const isStepOf = (failover, event) => FAILOVER_STEPS.test(event.kind) &&
  (!event.kind.startsWith("node-") || [failover.node, failover.other].includes(event.node)) &&
  event.time >= startOf(failover) && event.time <= failover.time + REPEAT_MS;

// Returns the list's entries, newest first. Each has an event and the nodes that reported it.
function entriesOf(events) {
  const entries = [];
  for (const event of events) {
    const same = entries.findLast(entry => entry.event.message === event.message &&
      event.time - entry.event.time < REPEAT_MS && !entry.reporters.includes(event.reporter));
    if (same) same.reporters.push(event.reporter);
    else entries.push({ event, reporters: [event.reporter] });
  }
  return entries.reverse();
}

// A failover stands for its steps, and the last one is shown however much has happened since.
function folded(entries) {
  const failovers = entries.map(entry => entry.event).filter(isFailover);
  return entries.filter(({ event }) => !ROUTINE_STEPS.test(event.kind))
    .filter(({ event }) => !failovers.some(failover => isStepOf(failover, event)))
    .filter(({ event }, index) => index < EVENTS_FOLDED || event === failovers[0]);
}

function failoverText(event, model) {
  const took = milliseconds(event.time - startOf(event));
  return [h("b", {}, `Failover in ${took}: `),
          withNames(`${event.node} replaced ${event.other}. Cause: ${event.cause}`, model)];
}

function eventRow({ event, reporters }, model) {
  const others = reporters.length > 1 ? ` and ${reporters.length - 1} more` : "";
  const reporter = model.cluster &&
    h("span.muted", {}, h("bdi", {}, withNames(reporters[0], model)), `${others}: `);
  return h(`li.${isFailover(event) ? "failover" : ""}`, {},
    event.level === "warning" ? h("span.mark.warning", { role: "img", "aria-label": "Warning" })
      : isFailover(event) ? mark("changing") : h("span", {}),
    h("time", { datetime: new Date(event.time).toJSON() }, moment(event.time, model.status.time)),
    h("span", {},
      isFailover(event) ? failoverText(event, model) : [reporter, withNames(event.message, model)],
      timelineOf(event)));
}

function showEvents(model) {
  const entries = entriesOf((model.cluster ?? model.status).events);
  const few = folded(entries);
  patch(byId("events-note"), `of ${model.cluster ? "all nodes" : "this node"}, newest first`);
  byId("more").hidden = few.length === entries.length;
  patch(byId("more"), view.showsAllEvents ? "Show fewer" : "Show more");
  const rows = (view.showsAllEvents ? entries : few).map(entry => eventRow(entry, model));
  patch(byId("events"), rows.length > 0 ? rows : h("li.empty", {}, "None so far"));
}

// ---- polling ----

function show() {
  const model = view.status && modelOf(view.status);
  if (model || view.failure) showHealth(model);
  if (!model) return;
  byId("content").hidden = false;
  for (const part of [showFrame, showTotals, showGraphs, showSlots, showStandby, showWork,
                      showNodes, showIndexes, showUsage, showLogin, showHotKeys, showEvents])
    part(model);
}

// Returns the status, or else why there is none.
async function fetchStatus() {
  try {
    const headers = view.login ? { Authorization: view.login } : {};
    const response =
      await fetch("status.json", { headers, signal: AbortSignal.timeout(TIMEOUT_MS) });
    // A proxy in front of the node wants its own login in that field.
    if (response.status === 401) view.login = null;
    if (response.ok) return { status: await response.json(), failure: null };
    if (response.status === 403)
      return { failure: { summary: "This node refuses the page", detail: await response.text() } };
    const blocked = duration((await response.json()).blocked_ms);
    return { failure: { summary: "This node is busy",
                        detail: `Its event loop has been blocked for ${blocked}.` } };
  } catch {
    return { failure: { summary: "This node does not answer",
                        detail: "The page keeps trying. Other nodes may be well." } };
  }
}

// A page in a background tab, or a paused one, asks nothing.
async function poll() {
  if (!view.isPaused && !document.hidden) {
    const { login } = view;
    const outcome = await fetchStatus();
    if (!view.isPaused) Object.assign(view, outcome);
    if (!view.isPaused && outcome.status) {
      collectSample(outcome.status);
      noteFinding(outcome.status);
      noteOwners(outcome.status);
      if (login) view.hasLoginFailed = namedRowsOf(outcome.status).every(isHidden);
    }
  }
  setTimeout(poll, POLL_MS);
  if (!document.hidden) show();
}

function onClick(id, change) {
  byId(id).addEventListener("click", event => {
    change(event);
    show();
  });
}

onClick("pause", () => {
  view.isPaused = !view.isPaused;
  patch(byId("pause"), view.isPaused ? "Resume" : "Pause");
});
onClick("more", () => (view.showsAllEvents = !view.showsAllEvents));
onClick("overview", () => {
  byId("filter").value = ""; // the link's shard must be in the table
  byId("troubled").checked = false;
});
onClick("more-indexes", () => (view.showsAllIndexes = !view.showsAllIndexes));
onClick("nodes", ({ target }) => {
  if (target.matches("button")) view.showsAllRanges = !view.showsAllRanges;
});
byId("filters").addEventListener("input", show);
byId("index-filter").addEventListener("input", show);
byId("login").addEventListener("submit", event => {
  event.preventDefault();
  const text = new TextEncoder().encode(`${byId("user").value.trim()}:${byId("password").value}`);
  view.login = `Basic ${btoa(String.fromCharCode(...text))}`;
  event.target.reset();
});
poll();
