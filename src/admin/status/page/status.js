// The status page: polls status.json once a second while it is visible, and shows it.
//
// Each part of the page is a function from the status to a description of elements. `patch` changes
// only what differs, so nothing flickers, and focus, selection and scrolling stay. Texts reach the
// document only as text nodes and attribute values; the Content-Security-Policy forbids the rest.

const POLL_MS = 1000;
const TIMEOUT_MS = 4000; // the server reports a blocked event loop after two seconds
const SLOT_COUNT = 16384;
const MAP_RUNS_MAX = 512; // a map with more is drawn in so many cells
const LARGE_NODES = 16; // from so many on there are an overview and filters
const EVENTS_FOLDED = 8;
const WORK_ROWS_MAX = 12;
const HUES = 6;
// As in health.c.
const ACK_AGE_MAX_MS = 5000;
const FULL_SHARE = 0.9;
const LEVELS = ["ok", "unknown", "changing", "warning", "critical"];

const view = { status: null, failure: null, isPaused: false, showsAllEvents: false, order: [] };

// ---- elements ----

const byId = id => document.getElementById(id);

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
      node = child.tag ? document.createElement(child.tag) : document.createTextNode("");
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

function moment(ms, nowMs) {
  const date = new Date(ms);
  if (date.toDateString() === new Date(nowMs).toDateString())
    return `${clock(ms)}.${String(date.getMilliseconds()).padStart(3, "0")}`;
  return `${date.toLocaleDateString("en-GB", { day: "numeric", month: "short" })} ${clock(ms)}`;
}

function rangesText(ranges, slotCount) {
  const shown = ranges.slice(0, 3);
  const text = shown.map(([first, last]) => (first === last ? first : `${first}–${last}`));
  const isWhole = sum(shown, ([first, last]) => last - first + 1) >= slotCount;
  return text.join(", ") + (isWhole ? "" : ", …");
}

// A node that has met no other does not know its own IP address.
const nameOf = node =>
  node.name ?? (node.address.startsWith(":") ? `port ${node.address.slice(1)}` : node.address);

// Sentences of the server name nodes by id and address. Here they have the names of the table.
function withNames(text, model) {
  return text.replace(/\b([0-9a-f]{40})\b( \([^()\s]*:\d+\))?/g, (_, id, address) =>
    (model.byId.has(id) ? nameOf(model.byId.get(id)) : id.slice(0, 8) + (address ?? "")));
}

// ---- the model: nodes grouped into shards ----

const isFull = stats =>
  stats.maxmemory_bytes > 0 && !stats.evicts &&
  stats.used_bytes >= FULL_SHARE * stats.maxmemory_bytes;
const isMissing = node => node.state !== "up" && node.state !== "unknown";

// [level, word]
function stateOf(node) {
  if (node.state === "unknown") return ["unknown", "Unknown"];
  if (node.state === "down") return ["critical", "Down"];
  if (node.state === "suspected") return ["warning", "Suspected"];
  if (node.state === "unreachable") return ["warning", "No answer"];
  if (node.stats?.loading) return ["changing", "Loading"];
  if (node.link === "syncing") return ["changing", "Syncing"];
  if (node.stats?.problem) return [node.slot_count > 0 ? "critical" : "warning", "Not serving"];
  if (node.stats && isFull(node.stats)) return ["warning", "Memory full"];
  if (node.link === "down") return ["warning", "Link down"];
  if (node.lag?.ack_age_ms > ACK_AGE_MAX_MS) return ["warning", "Lagging"];
  return node.draining ? ["changing", "Draining"] : ["ok", "Up"];
}

const severity = node => LEVELS.indexOf(stateOf(node)[0]);

// The primary that stands for the node's shard. A failed one stays with its successor.
function headOf(node, nodes, owners) {
  const head = nodes[node.primary] ?? node;
  return head.slot_count > 0 ? head : owners.get(head.shard) ?? head;
}

// Shards are numbered by their first slots, and keep their order while the page is open.
function numberShards(shards) {
  const key = shard => shard.head.shard ?? shard.head.id;
  const place = shard => {
    const known = view.order.indexOf(key(shard));
    return known >= 0 ? known - view.order.length : shard.ranges[0]?.[0] ?? SLOT_COUNT;
  };
  shards.sort((a, b) => place(a) - place(b));
  view.order = shards.map(key);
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

function remedyOf(status) {
  const verdict = status.cluster?.health;
  if (!verdict?.remedy || verdict.summary !== status.health.summary) return "";
  const bound = verdict.until ? `, until ${clock(verdict.until)} at the latest` : "";
  return `Since ${clock(verdict.since)}${bound}. ${verdict.remedy}.`;
}

function showHealth(model) {
  const { failure, status } = view;
  const level = failure ? "unknown" : status.health.level;
  const summary = failure ? failure.summary : summaryOf(status, model);
  const age = status ? ` What is shown below is from ${clock(status.time)}.` : "";
  byId("health").dataset.level = level;
  patch(byId("summary"), summary);
  patch(byId("remedy"), failure ? "" : remedyOf(status));
  patch(byId("survival"),
        failure ? failure.detail + age : withNames(status.health.survival, model));
  byId("content").classList.toggle("stale", failure !== null);
  document.title = `${summary} · ${status?.cluster?.name ?? "Eir"}`;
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

// A sum over nodes of which some have not reported is a lower bound.
function total(nodes, of, format) {
  const known = nodes.filter(node => node.stats);
  if (known.length === 0 && nodes.length > 0) return h("small", {}, "unknown");
  return (known.length < nodes.length ? "≥ " : "") + format(sum(known, node => of(node.stats)));
}

function showTotals({ cluster, nodes, shards }) {
  const outOf = (part, whole) => [part, h("small", {}, ` of ${whole}`)];
  const counted = cluster ? nodes.filter(node => !isMissing(node)) : [nodes[0]];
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
  figures.push(["Keys", total(owners, stats => stats.keys, amount)],
               ["Memory", total(counted, stats => stats.used_bytes, bytes)],
               ["Commands/s", total(owners, stats => stats.commands_per_s, amount)]);
  patch(byId("totals"), figures.map(([name, value]) =>
    h("div", {}, h("dt", {}, name), h("dd", {}, value))));
}

// ---- the slot map ----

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
    const look = !shard || isMissing(shard.head) ? "lost" : shard.hue;
    return h(`div.run.${look}.${pixels > 5 ? "wide" : ""}`,
             { style: place(first, last), title: `${name}: slots ${first}–${last}` },
             h("span", {}, label));
  });
  patch(byId("slots"), runs, moves.map(move => move.slots.map(([first, last]) =>
    h("div.moving", { style: place(first, last), title: `Moving: slots ${first}–${last}` }))));

  const served = sum(nodes, node => (isMissing(node) ? 0 : node.slot_count));
  const moving = sum(moves, move => move.slot_count);
  const note = [
    served === SLOT_COUNT ? `all ${integer(SLOT_COUNT)} have a primary`
      : `${integer(SLOT_COUNT - served)} without a working primary (crossed)`,
    moving > 0 && `${integer(moving)} moving (striped)`,
  ].filter(Boolean).join(", ");
  patch(byId("slots-note"), note);
  byId("slots").setAttribute("aria-label", `Slot map: ${note}. The table lists the ranges.`);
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

// ---- shards and nodes ----

const COLUMNS = { name: "Node", role: "Role", state: "State", zone: "Zone", lag: "Lag",
                  memory: "Memory", keys: "Keys", load: "Commands/s" };

const nothing = h("span.muted", {}, "–");

function unknown(node, model) {
  const why = isMissing(node) ? "The node does not answer"
    : !model.cluster ? "Only the nodes of a cluster report to each other"
    : node.eir ? "The node has not reported; releases before 0.3 never do"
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
           meter(share, { "aria-hidden": "true" }, isFull(stats) ? "full" : ""));
}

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
                 node === model.nodes[0] && "this node",
                 model.cluster && !node.eir && node.state === "up" && "Valkey"].filter(Boolean);
  const details = [node.id, stats && `up for ${duration(stats.uptime_s * 1000)}`,
                   stats && plural(stats.clients, "client")].filter(Boolean);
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
      figure("load", reported(() => amount(stats.commands_per_s)))),
    stats?.problem && h(`tr.problem.${level}`, {}, h("td", { colspan: 8 }, stats.problem)),
  ];
}

function shardTitle(shard, model) {
  const count = shard.head.slot_count;
  if (model.cluster.client_mode === "standalone") return h("b", {}, "Primary and replicas");
  return [h(`span.number.${shard.hue}`, {}), h("b", {}, `Shard ${shard.number}`), " ",
          h("span.muted", {}, count === 0 ? "no slots"
            : `${plural(count, "slot")}: ${rangesText(shard.ranges, count)}`)];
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
    h("tr.shard", {}, h("th", { colspan: 8, scope: "rowgroup" }, title)),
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
    groups.push(h("tbody", {}, h("tr", {}, h("td.empty", { colspan: 8 }, "No node matches"))));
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

function showEvents(model) {
  const events = [...model.status.events].reverse();
  byId("more").hidden = events.length <= EVENTS_FOLDED;
  patch(byId("more"), view.showsAllEvents ? "Show fewer" : "Show more");
  const rows = events.slice(0, view.showsAllEvents ? Infinity : EVENTS_FOLDED).map(event =>
    h("li", {},
      event.level === "warning" ? h("span.mark.warning", { role: "img", "aria-label": "Warning" })
        : h("span", {}),
      h("time", { datetime: new Date(event.time).toISOString() },
        moment(event.time, model.status.time)),
      h("span", {}, withNames(event.message, model), timelineOf(event))));
  patch(byId("events"), rows.length > 0 ? rows : h("li.empty", {}, "None so far"));
}

// ---- polling ----

function show() {
  const model = view.status && modelOf(view.status);
  if (model || view.failure) showHealth(model);
  if (!model) return;
  byId("content").hidden = false;
  for (const part of [showFrame, showTotals, showSlots, showWork, showNodes, showEvents])
    part(model);
}

// Returns the status, or else why there is none.
async function fetchStatus() {
  try {
    const response = await fetch("status.json", { signal: AbortSignal.timeout(TIMEOUT_MS) });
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
    const outcome = await fetchStatus();
    if (!view.isPaused) Object.assign(view, outcome);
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
byId("filters").addEventListener("input", show);
poll();
