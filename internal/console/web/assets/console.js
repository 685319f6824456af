// The behaviour of pages, by their attributes. The comment of package web lists them.
(() => {
  "use strict";
  const one = (selector, within = document) => within.querySelector(selector);
  const all = (selector, within = document) => [...within.querySelectorAll(selector)];

  // ---- Times are shown in the browser's zone, and name it: one that is typed without a zone is in UTC.

  function localise(within) {
    const two = (n) => String(n).padStart(2, "0");
    for (const t of all("time[datetime]", within)) {
      const d = new Date(t.dateTime);
      if (isNaN(d)) continue;
      t.title = t.dateTime;
      const east = -d.getTimezoneOffset(), minutes = Math.abs(east);
      const zone = east ? `${east < 0 ? "-" : "+"}${two(Math.floor(minutes / 60))}:${two(minutes % 60)}` : "UTC";
      t.textContent = `${d.getFullYear()}-${two(d.getMonth() + 1)}-${two(d.getDate())} ` +
        `${two(d.getHours())}:${two(d.getMinutes())}:${two(d.getSeconds())}${t.dataset.fraction ?? ""} ${zone}`;
    }
  }

  function span(ms) {
    const s = Math.round(ms / 1000);
    return s < 90 ? `${s} s` : s < 5400 ? `${Math.round(s / 60)} min` : `${Math.round(s / 3600)} h`;
  }

  function say(notice, headline, text) {
    const strong = document.createElement("strong"), p = document.createElement("p");
    strong.textContent = headline;
    p.textContent = text;
    notice.replaceChildren(strong, p);
  }

  // ---- Live pages: the same address is fetched again, and its live elements take the place of these.

  const slowAfter = 5000, giveUpAfter = 20000;
  const slow = "Newer data is being loaded. If this stays, a broker may be down or frozen.";
  const silent = "This broker does not answer. The page keeps trying; the console of any other broker shows the same cluster.";
  const live = {
    every: Number(document.body.dataset.every) || 0,
    shown: Date.now() - (Number(document.body.dataset.late) || 0), // when what is shown was true
    trouble: document.body.dataset.late ? slow : "",
    paused: false,
    asking: null, // the request under way
    asked: 0,
    timer: 0,
  };

  function showState() {
    const trouble = live.trouble || (live.asking && Date.now() - live.asked > slowAfter ? slow : "");
    const banner = one("#stale"), pulse = one("#pulse");
    document.body.classList.toggle("is-stale", Boolean(trouble));
    if (banner) {
      banner.hidden = !trouble;
      const headline = `Stale: this is ${span(Date.now() - live.shown)} old`;
      // Screen readers hear the reason once, and not every second of the age.
      banner.ariaLive = one("p", banner)?.textContent === trouble ? "off" : "polite";
      if (trouble) say(banner, headline, trouble);
      else banner.replaceChildren();
    }
    if (pulse) {
      pulse.dataset.state = trouble ? "stale" : live.paused ? "paused" : "live";
      pulse.textContent = trouble ? "Stale" : live.paused ? `Paused for ${span(Date.now() - live.shown)}` : "Live";
    }
  }

  function adopt(page) {
    localise(page);
    for (const old of all("[data-live][id]")) {
      const fresh = page.getElementById(old.id);
      if (!fresh || !old.isConnected) continue;
      Idiomorph.morph(old, document.importNode(fresh, true), {
        ignoreActiveValue: document.activeElement.matches("input, textarea"),
        callbacks: {
          beforeAttributeUpdated: (name, node) => !(name === "open" && node.tagName === "DETAILS"),
          beforeNodeMorphed: (node) => !node.dataset?.plot, // plots.js owns the content of a chart
        },
      });
    }
    const late = Number(page.body.dataset.late) || 0;
    live.every = Number(page.body.dataset.every) || live.every;
    live.shown = Date.now() - late;
    live.trouble = late ? slow : "";
    document.dispatchEvent(new Event("refreshed"));
  }

  async function refresh() {
    clearTimeout(live.timer);
    live.asking?.abort();
    const asking = (live.asking = new AbortController());
    const limit = setTimeout(() => asking.abort(), giveUpAfter);
    live.asked = Date.now();
    try {
      const answer = await fetch(location.href, { headers: { "X-Refresh": "1" }, signal: asking.signal });
      if (answer.status === 401) return location.reload(); // to the login, and from there back here
      const text = await answer.text(), page = new DOMParser().parseFromString(text, "text/html");
      if (live.asking !== asking) return;
      if (answer.ok) adopt(page);
      else live.trouble = page.getElementById("why")?.textContent || (text.length < 300 && text) || answer.statusText;
    } catch {
      if (live.asking !== asking) return; // a newer request has taken its place
      live.trouble = silent;
    } finally {
      clearTimeout(limit);
    }
    live.asking = null;
    showState();
    schedule();
  }

  function schedule() {
    clearTimeout(live.timer);
    const wait = live.trouble && one("[data-live]") ? Math.max(live.every, 1000) : live.every;
    if (wait && !live.paused && !document.hidden) live.timer = setTimeout(refresh, wait);
  }

  function pause() {
    if (!live.every) return;
    live.paused = !live.paused;
    if (live.paused) schedule();
    else refresh();
    showState();
  }

  document.addEventListener("visibilitychange", () => (live.every && !live.paused && !document.hidden ? refresh() : schedule()));
  setInterval(showState, 1000);

  // ---- Filters change the address, so that it can be shared.

  let typing = 0;
  function filter(form) {
    const url = new URL(location.href), data = new FormData(form);
    url.searchParams.delete("page");
    for (const field of form.elements) if (field.name) url.searchParams.delete(field.name);
    for (const [name, value] of data) if (value !== "") url.searchParams.append(name, value);
    history.replaceState(null, "", url);
    refresh();
  }

  function checkTyped(form) {
    const wrong = all("[data-must-equal]", form).some((input) => input.value.trim() !== input.dataset.mustEqual);
    const buttons = all("button:not([type=button])", form), dangerous = buttons.filter((b) => b.matches(".danger"));
    for (const button of dangerous.length ? dangerous : buttons) button.disabled = wrong;
  }

  document.addEventListener("input", ({ target }) => {
    if (target.matches("[data-must-equal]")) checkTyped(target.form);
    if (!target.form?.matches("[data-filter]")) return;
    clearTimeout(typing);
    typing = setTimeout(() => filter(target.form), 150);
  });

  document.addEventListener("submit", (event) => {
    if (!event.target.matches("[data-filter]")) return;
    event.preventDefault();
    filter(event.target);
  });

  // ---- Streams. One that breaks is not opened again: it would repeat what it has sent.
  // One that says where it goes on rests while its tab is hidden.

  function put({ do: how, id, html }) {
    const target = document.getElementById(id), part = document.createElement("template");
    if (!target) return;
    part.innerHTML = html || "";
    localise(part.content);
    if (how === "replace") target.replaceChildren(part.content);
    else target[how](part.content);
    const keep = Number(target.dataset.keep) || Infinity;
    while (target.children.length > keep) (how === "append" ? target.firstElementChild : target.lastElementChild).remove();
  }

  function stream(box) {
    const silenceMax = 15000;
    const resumption = () => one("[data-resume]", box)?.dataset.resume ?? "";
    let source, watch = 0;
    let place = resumption(); // the address that goes on behind what is shown; empty: there is none, or rows have come since
    let resting = false;
    const end = (state, html) => {
      source.close();
      clearTimeout(watch);
      if (box.dataset.state !== "running") return;
      box.dataset.state = state;
      if (state !== "failed") return;
      const next = one("[data-continue]", box);
      if (next) history.replaceState(null, "", next.href); // a reload, or a new login, must not skip what has come since
      if (html) return box.insertAdjacentHTML("afterbegin", html);
      const notice = document.createElement("div");
      notice.className = "notice warn";
      const advice = next ? "Click Continue to go on from here." : "Load the page again to go on.";
      say(notice, "Stale: the connection to this broker has ended", `What is shown may not be all. ${advice}`);
      box.prepend(notice);
    };
    box.dataset.state = "running";
    box.addEventListener("click", ({ target }) => target.closest("[data-stop]") && end("stopped"));
    addEventListener("pagehide", () => end("stopped"));
    const rest = () => {
      source.close();
      clearTimeout(watch);
      resting = true;
    };
    const hear = ({ data }) => {
      const event = JSON.parse(data);
      clearTimeout(watch);
      watch = setTimeout(() => end("failed"), silenceMax);
      if (event.do === "done" || event.do === "failed") return end(event.do, event.html);
      if (event.do !== "alive") {
        put(event);
        place = event.do === "replace" ? resumption() : "";
      }
      if (document.hidden && place) rest();
    };
    const open = (address) => {
      resting = false;
      source = new EventSource(address);
      source.onerror = () => end("failed");
      source.onmessage = hear;
    };
    document.addEventListener("visibilitychange", () => resting && !document.hidden && box.dataset.state === "running" && open(place));
    open(box.dataset.stream);
  }

  // ---- Buttons and keys.

  async function textToCopy({ copy, copyLink, copyFrom }) {
    if (!copyFrom) return copy ?? location.origin + copyLink;
    const answer = await fetch(copyFrom, { redirect: "error" }); // a redirect leads to the login
    if (!answer.ok) throw new Error(answer.statusText);
    return answer.text();
  }

  // Without TLS there is no navigator.clipboard.
  function copyBySelection(text, button) {
    const area = Object.assign(document.createElement("textarea"), { value: text, className: "offscreen" });
    document.body.append(area);
    area.select();
    const isCopied = document.execCommand("copy");
    area.remove();
    button.focus();
    return isCopied;
  }

  async function copy(button) {
    const text = await textToCopy(button.dataset).catch(() => null);
    if (text === null) return alert("Nothing was copied, because the broker did not send the text. Load the page again.");
    try {
      await navigator.clipboard.writeText(text);
    } catch {
      if (!copyBySelection(text, button)) return prompt("Copy this:", text);
    }
    button.classList.add("copied");
    setTimeout(() => button.classList.remove("copied"), 1200);
  }

  function switchTheme() {
    const root = document.documentElement, system = matchMedia("(prefers-color-scheme: dark)").matches ? "dark" : "light";
    root.dataset.scheme = (root.dataset.scheme || system) === "dark" ? "light" : "dark";
    document.dispatchEvent(new Event("themed"));
    if (root.dataset.scheme === system) localStorage.removeItem("theme");
    else localStorage.setItem("theme", root.dataset.scheme);
  }

  document.addEventListener("click", ({ target }) => {
    const copier = target.closest("[data-copy], [data-copy-link], [data-copy-from]");
    if (copier) copy(copier);
    if (target.closest("[data-theme]")) switchTheme();
    if (target.closest("[data-keys]")) one("#keys").showModal();
    if (target.closest("#pulse")) pause();
  });

  function step(by) {
    const rows = all("main tbody tr, main [data-item]").filter((row) => one("a, summary", row));
    const at = rows.findIndex((row) => row.contains(document.activeElement));
    const next = rows[Math.min(Math.max(at + by, 0), rows.length - 1)];
    if (next) one("a, summary", next).focus();
  }

  const keys = {
    "/": () => one("main input[type=search], main input[name=q]")?.focus(),
    "?": () => one("#keys")?.showModal(),
    "[": () => one("a[rel=prev]")?.click(),
    "]": () => one("a[rel=next]")?.click(),
    j: () => step(1),
    k: () => step(-1),
    p: pause,
  };
  all(".sidebar nav a").forEach((link, i) => (keys[(i + 1) % 10] ??= () => link.click()));

  document.addEventListener("keydown", (event) => {
    if (event.ctrlKey || event.metaKey || event.altKey) return;
    if (event.target.matches("input[type=search]") && event.key === "ArrowDown") {
      event.preventDefault();
      step(1);
    }
    if (event.target.matches("input, textarea, select") || !Object.hasOwn(keys, event.key)) return;
    event.preventDefault();
    keys[event.key]();
  });

  for (const input of all("[data-from-url]")) input.value = new URLSearchParams(location.search).get(input.name) ?? "";
  for (const input of all("[data-must-equal]")) checkTyped(input.form);
  all("[data-stream]").forEach(stream);
  localise(document);
  showState();
  schedule();
})();
