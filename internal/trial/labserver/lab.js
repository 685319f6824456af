// Draws the views that the lab sends, and sends it the orders of buttons. It decides nothing, and puts in text only.
"use strict";

const byId = (id) => document.getElementById(id);
const all = (selector) => [...document.querySelectorAll(selector)];
const LINKS = [[1, 2], [1, 3], [2, 3]];
const CELLS_MAX = 16; // a view has no more of a log
const REFUSAL_SHOWN = 4000; // milliseconds

let view = null;
let source = null;
let away = false; // the lab does not answer
let refusal = "";
let refusalTimer = 0;

function setText(element, text) {
  if (element.textContent !== String(text)) element.textContent = text;
}

function make(tag, text = "", className = "") {
  return Object.assign(document.createElement(tag), { textContent: text, className });
}

// redraw builds an element's content anew only when its data has changed, so that a selection in it stays.
const drawn = new WeakMap();
function redraw(element, data, build) {
  const text = JSON.stringify(data);
  if (drawn.get(element) === text) return;
  drawn.set(element, text);
  element.replaceChildren(...build(data));
}

// setOrder says what a button does. Without an order it keeps the focus, and does nothing.
function setOrder(button, label, order) {
  setText(button, label);
  button.dataset.order = order;
  button.setAttribute("aria-disabled", !order);
}

const isDown = (b) => ["killed", "off", "exited"].includes(b.state);
const isCut = (a, b) => view.cut.some((link) => link.includes(a) && link.includes(b));
const isCutOneWay = (from, to) => view.cut_one_way.some((way) => way.from === from && way.to === to);
const brokerOf = (id) => view.brokers[id - 1];
const isRunning = (id) => brokerOf(id)?.state === "running";
const leaderId = () => (isRunning(view.partition.leader) ? view.partition.leader : 0);

// The lanes

// drawCells keeps one element for each record, so that it can slide and change its colour.
function drawCells(lane, cells, room) {
  const box = lane.querySelector(".lab-cells");
  const old = new Map([...box.querySelectorAll(".lab-cell")].map((e) => [e.dataset.key, e]));
  for (const c of cells.filter((c) => c.at >= -1 && c.at < room)) {
    const element = old.get(c.key) ?? box.appendChild(make("span", c.number, "lab-cell"));
    old.delete(c.key);
    Object.assign(element.dataset, { key: c.key, is: c.is });
    element.style.setProperty("--at", c.at);
  }
  old.forEach((element) => element.remove());
}

function logCells(records, from, is) {
  return (records ?? []).map((r) => ({ key: `${r.offset}:${r.number}`, number: r.number, at: r.offset - from, is: is(r) }));
}

function drawLanes() {
  const { count, writer, reader } = view;
  const box = byId("writer").querySelector(".lab-cells");
  const room = Math.min(CELLS_MAX, Math.floor(box.clientWidth / parseFloat(getComputedStyle(box).getPropertyValue("--pitch"))));
  const sent = writer.pending || count.acknowledged;
  // By so much the writer's numbers are ahead of the offsets. Records that a group has lost to retention keep theirs.
  const shift = view.setup.group ? 0 : count.lost.length - count.doubled;
  const end = Math.max(sent - shift, ...view.brokers.filter((b) => !isDown(b)).map((b) => b.end));
  const from = Math.max(0, end + 1 - room);

  const written = [];
  const first = Math.max(0, end + shift + 1 - room);
  for (let number = Math.max(1, first); number <= sent; number++) {
    const is = count.lost.includes(number) ? "lost" : number === writer.pending ? "waiting" : "acknowledged";
    written.push({ key: String(number), number, at: number - 1 - first, is });
  }
  drawCells(byId("writer"), written, room);
  setText(byId("writer").querySelector("small"),
    writer.pending && writer.failure ? `tries again: attempt ${writer.attempts}` : writer.to > 0 ? `writes to broker ${writer.to}` : "");

  drawCells(byId("reader"), logCells(reader.records, from, () => "acknowledged"), room);
  setText(byId("reader").querySelector("small"),
    reader.away ? "is away" : reader.from > 0 ? `reads from broker ${reader.from}` : "looks for the leader");

  for (const b of view.brokers) drawBroker(b, from, room);
}

// standing is how a broker's lane looks, its badge and the badge's class.
function standing(b) {
  if (isDown(b)) return ["down", { killed: "killed", off: "no power", exited: "stopped" }[b.state], "bad"];
  if (b.state === "frozen") return ["frozen", "frozen", "info"];
  if (b.state === "starting") return ["", "starting", "warn"];
  if (b.role === "leader" && b.id === view.partition.leader) return ["leader", "leader", "leader"];
  if (b.disk === "hanging") return ["", "hangs", "bad"];
  if (b.role === "leader" || b.role === "suspended") return ["", "in doubt", "warn"];
  return ["", b.role || "waiting", ""];
}

function notesOn(b) {
  const notes = [];
  const behind = (brokerOf(leaderId())?.high_watermark ?? 0) - b.end;
  if (!view.begun) return "";
  if (!view.partition.in_sync?.includes(b.id)) notes.push(behind > 0 ? `not in sync, ${behind} behind` : "not in sync");
  else notes.push(b.state === "running" ? "in sync" : "still counts as in sync");
  if (b.full) notes.push("disk full");
  if (b.disk) notes.push(`disk ${b.disk}`);
  if (b.loses_large) notes.push("loses large packets");
  for (const way of view.cut_one_way.filter((way) => way.from === b.id)) notes.push(`cut → ${way.to}`);
  if (view.partition.demoted === b.id) notes.push(view.partition.cut_off ? "demoted as cut off" : "demoted");
  return notes.join(", ");
}

// drawEarlier keeps a log whose records have all slid out of view from looking empty.
function drawEarlier(lane, b, from) {
  const box = lane.querySelector(".lab-cells");
  const note = box.querySelector(".lab-earlier") ?? box.appendChild(make("span", "", "lab-earlier"));
  setText(note, b.end > 0 && b.end <= from ? `← ${b.end} earlier ${b.end === 1 ? "record" : "records"}` : "");
}

function drawBroker(b, from, room) {
  const lane = byId(`broker-${b.id}`);
  const [look, badge, tone] = standing(b);
  lane.dataset.is = look;
  setText(lane.querySelector(".badge"), badge);
  lane.querySelector(".badge").className = `badge ${tone}`;
  setText(lane.querySelector("small"), notesOn(b));
  drawCells(lane, logCells(b.records, from, (r) => (r.offset < b.durable ? "disk" : "memory")), room);
  drawEarlier(lane, b, from);
  const mark = lane.querySelector(".lab-mark");
  mark.hidden = look !== "leader" || b.high_watermark <= from;
  mark.style.setProperty("--at", b.high_watermark - from);

  const isolated = view.brokers.every((other) => other.id === b.id || isCut(b.id, other.id));
  // For each button: what it does, and what it does instead once that is done.
  const faults = {
    kill: [["Kill", "kill", !isDown(b)], isDown(b) && b.state !== "off" && ["Start", "start"]],
    freeze: [["Freeze", "freeze", !isDown(b)], b.state === "frozen" && ["Thaw", "thaw"]],
    isolate: [["Cut off", "isolate", true], isolated && ["Connect", "join"]],
    large: [["Lose large packets", "lose-large-packets", true], b.loses_large && ["Pass large packets", "pass-large-packets"]],
    fill: [["Fill the disk", "fill", true], b.full && ["Free the disk", "free"]],
    slow: [["Slow disk", "slow-disk", true], b.disk === "slow" && ["Repair the disk", "repair-disk"]],
    hang: [["Hang the disk", "hang-disk", true], b.disk === "hanging" && ["Repair the disk", "repair-disk"]],
    power: [["Cut the power", "power-off", true], b.state === "off" && ["Switch on", "start"]],
  };
  const way = (to) =>
    [[`Cut → ${to}`, "cut-one-way", true], (isCut(b.id, to) || isCutOneWay(b.id, to)) && [`Connect → ${to}`, "connect-one-way"]];
  for (const button of lane.querySelectorAll("[data-fault]")) {
    const to = Number(button.dataset.to);
    const [harm, undo] = to ? way(to) : faults[button.dataset.fault];
    const [label, verb, possible = true] = undo || harm;
    setOrder(button, label, `verb=${verb}&broker=${b.id}${to ? `&other=${to}` : ""}`);
    button.classList.toggle("undo", Boolean(undo));
    button.disabled = !possible || !view.begun;
  }
}

// The wires

// bracket is a line that leaves the lanes' edge at one height, runs along at x, and comes back at another.
function bracket(edge, x, from, to) {
  const r = 10, out = Math.sign(x - edge) * r, down = Math.sign(to - from) * r;
  return `M${edge} ${from}H${x - out}Q${x} ${from} ${x} ${from + down}V${to - down}Q${x} ${to} ${x - out} ${to}H${edge}`;
}

function drawWire(id, is, path) {
  byId(id).dataset.is = is;
  if (path) byId(id).setAttribute("d", path);
}

function drawWires() {
  const middle = (id) => byId(id).offsetTop + byId(id).offsetHeight / 2;
  const left = byId("writer").offsetLeft, right = left + byId("writer").offsetWidth;
  const leader = leaderId();
  for (const [a, b] of LINKS) {
    const x = left * (b - a === 1 ? 0.68 : 0.28), inset = b - a === 1 ? 12 : -12;
    const top = middle(`broker-${a}`) + inset, bottom = middle(`broker-${b}`) - inset;
    const flows = (leader === a || leader === b) && isRunning(a) && isRunning(b);
    const fails = isCutOneWay(a, b) || isCutOneWay(b, a) || brokerOf(a).loses_large || brokerOf(b).loses_large;
    drawWire(`wire-${a}-${b}`, isCut(a, b) ? "cut" : fails ? "fails" : flows ? "flows" : "idle",
      leader === b ? bracket(left, x, bottom, top) : bracket(left, x, top, bottom));
    const button = byId(`link-${a}-${b}`);
    Object.assign(button.style, { left: `${x}px`, top: `${(top + bottom) / 2}px` });
    button.dataset.order = `verb=${isCut(a, b) ? "connect" : "cut"}&broker=${a}&other=${b}`;
    button.title = button.ariaLabel = `Cut the link between brokers ${a} and ${b}`;
    button.ariaPressed = isCut(a, b);
    button.disabled = Boolean(view.story) || !view.begun;
  }
  const x = (right + byId("stage").clientWidth) / 2;
  const { writer, reader } = view;
  const failing = writer.to !== leader || (writer.pending && writer.failure);
  drawWire("wire-writer", writer.to < 1 ? "none" : failing ? "fails" : "flows",
    writer.to > 0 && bracket(right, x, middle("writer"), middle(`broker-${writer.to}`) - 12));
  drawWire("wire-reader", reader.from < 1 ? "none" : isRunning(reader.from) ? "flows" : "fails",
    reader.from > 0 && bracket(right, x, middle(`broker-${reader.from}`) + 12, middle("reader")));
}

// The words

// doubtOf says why the reader cannot vouch for every acknowledged record; empty: it can.
function doubtOf({ acknowledged, present, lost }) {
  const unread = acknowledged - present - lost.length;
  const underWay = !view.story && view.speed === "normal" ? 1 : 0; // the newest record, for a blink
  if (acknowledged > 0 && view.reader.from !== leaderId()) return "so far; the reader cannot check now";
  return unread > underWay ? `so far; ${unread} not found yet` : "";
}

function drawCounter() {
  const { acknowledged, present, lost, doubled } = view.count;
  const doubt = doubtOf(view.count);
  setText(byId("acknowledged"), acknowledged.toLocaleString("en"));
  setText(byId("present"), present.toLocaleString("en"));
  setText(byId("present-note"), (doubt ? "at the reader's last look" : "for the reader") + (doubled ? `; ${doubled} twice` : ""));
  setText(byId("lost"), lost.length.toLocaleString("en"));
  setText(byId("lost-note"), doubt ? `(${doubt})` : "after the acknowledgement");
  byId("lost-box").className = `stat ${lost.length ? "bad" : doubt ? "" : "ok"}`;
}

function drawFreePlay() {
  const faulty = view.cut.length > 0 || view.cut_one_way.length > 0 ||
    view.brokers.some((b) => b.full || b.disk || b.loses_large || isDown(b) || b.state === "frozen");
  const down = view.brokers.find(isDown);
  const main = byId("main");
  if (!view.begun) setOrder(main, "The brokers are starting", "");
  else if (view.stranded) setOrder(main, "Go on with what is left", "verb=recover");
  else if (view.brokers.filter(isDown).length > 1) setOrder(main, "Bring the brokers back", "verb=repair");
  else if (down) setOrder(main, `Bring broker ${down.id} back`, `verb=start&broker=${down.id}`);
  else if (leaderId()) setOrder(main, "Kill the leader", `verb=kill&broker=${leaderId()}`);
  else setOrder(main, "Waiting for a leader", "");
  byId("repair").disabled = !faulty;
  byId("blackout").disabled = !view.begun;
  for (const button of all("[data-speed]")) button.ariaPressed = button.dataset.speed === view.speed;
  if (document.activeElement !== byId("setup")) byId("setup").value = view.setup.name;

  const lesson = view.lesson;
  byId("intro").hidden = Boolean(lesson);
  byId("lesson").hidden = !lesson;
  if (lesson) {
    byId("lesson").className = `notice ${lesson.tone}`;
    setText(byId("lesson").querySelector("strong"), lesson.title);
    redraw(byId("lesson").querySelector("ol"), lesson.reasons, (reasons) => reasons.map((r) => make("li", r)));
  }
  redraw(byId("entries"), view.entries ?? [], (entries) => entries.toReversed().map((e) => {
    const item = make("li", "", e.tone);
    item.append(make("small", `${(e.ms / 1000).toFixed(2)} s`), make("span", e.text));
    return item;
  }));
}

// withCode sets what stands in backquotes as code.
const withCode = (text) => text.split("`").map((part, i) => (i % 2 ? make("code", part) : part));

function drawStory(story, tab) {
  const told = story.told ?? [];
  setText(byId("story-title"), tab.textContent);
  setText(byId("story-summary"), tab.dataset.summary);
  redraw(byId("steps"), [story.steps, told], () => story.steps.map((label, i) => {
    if (i >= told.length) return make("li", label, "ahead");
    const item = make("li", "", i === told.length - 1 ? "last" : "done"), details = make("details"), text = make("p");
    text.append(...withCode(told[i]));
    details.append(make("summary", label), text);
    details.open = item.className === "last";
    item.append(details);
    return item;
  }));
  const { verdict } = story;
  byId("verdict").hidden = !verdict;
  if (!verdict) {
    setOrder(byId("next"), view.begun ? story.steps[told.length] ?? "The reader checks" : "The brokers are starting", story.waits ? "step=next" : "");
    return;
  }
  const lost = verdict.lost.length > 0;
  byId("verdict").className = `notice ${lost || verdict.result !== "expected" ? "bad" : "ok"}`;
  setText(byId("verdict").querySelector("strong"), lost ? "Acknowledged, and lost." : "Nothing was lost.");
  setText(byId("verdict").querySelector("p"), verdict.text);
  const following = tab.nextElementSibling ?? document.querySelector('[data-tab=""]');
  setOrder(byId("next"), `Next: ${following.textContent}`, following.dataset.order);
}

function drawTrouble() {
  const text = away ? "The lab does not answer, so this picture is old. Is holdfast lab still running, and open in no more than 16 pages?"
    : refusal || (view?.trouble ? `${view.trouble}. Choose free play or a scenario to start again.` : "");
  setText(byId("trouble"), text.charAt(0).toUpperCase() + text.slice(1));
  byId("trouble").hidden = !text;
  document.body.classList.toggle("is-away", away);
}

function draw() {
  drawTrouble();
  if (!view) return;
  const { story } = view;
  const stands = story ? story.waits || Boolean(story.verdict) : view.speed === "paused";
  for (const element of all("[data-free]")) element.hidden = Boolean(story);
  for (const tab of all("[data-tab]")) tab.ariaCurrent = tab.dataset.tab === (story?.name ?? "");
  byId("story").hidden = !story;
  byId("time-stands").hidden = !story || !stands;
  byId("stage").dataset.time = stands || away ? "stands" : view.speed;
  setText(byId("said"), view.setup.said);
  byId("unsafe").hidden = !view.unsafe;
  setText(byId("waits"), view.begun ? view.now : "The brokers are starting.");
  setText(byId("output"), (view.output ?? []).toReversed().join("\n"));
  if (story) drawStory(story, document.querySelector('[data-tab][aria-current="true"]'));
  else drawFreePlay();
  drawCounter();
  drawLanes();
  drawWires();
}

// To and from the lab

async function send(order) {
  clearTimeout(refusalTimer);
  try {
    const answer = await fetch("/orders", { method: "POST", body: new URLSearchParams(order) });
    refusal = answer.ok ? "" : await answer.text();
  } catch {
    away = true;
  }
  refusalTimer = setTimeout(() => { refusal = ""; draw(); }, REFUSAL_SHOWN);
  draw();
}

// watch listens only while the page can be seen: the lab's time stands when nobody does.
function watch() {
  source?.close();
  if (document.hidden) return;
  source = new EventSource("/views");
  source.onmessage = (event) => { view = JSON.parse(event.data); away = false; draw(); };
  source.onerror = () => { away = true; draw(); };
}

document.addEventListener("click", (event) => {
  const order = event.target.closest("button")?.dataset.order;
  if (order) send(order);
});
byId("setup").addEventListener("change", (event) => send({ setup: event.target.value }));
document.addEventListener("visibilitychange", watch);
window.addEventListener("resize", draw);
watch();
