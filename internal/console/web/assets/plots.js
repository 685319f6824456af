// Draws each element with data-plot from the data-points of the live element that it names, in that one's colours.
(() => {
  "use strict";
  const short = (n) => String(Number(n.toPrecision(3)));
  const scaled = (v, base, names) => {
    let i = 0;
    for (; v >= base && i < names.length - 1; i++) v /= base;
    return short(v) + names[i];
  };
  const units = {
    bytes: (v) => scaled(v, 1024, [" B", " KiB", " MiB", " GiB"]),
    count: (v) => scaled(v, 1000, ["", "k", "M", "G"]),
    records: (v) => units.count(v),
    ms: (v) => scaled(v, 1000, [" ms", " s"]),
  };
  const least = { bytes: 1024, count: 4, records: 4, ms: 1 }; // the top of a plot in which nothing happens
  const doublings = Array.from({ length: 40 }, (_, i) => 2 ** i);
  const clock = (seconds) => new Date(seconds * 1000).toLocaleTimeString("en-GB");

  // Shades the periods in which the first line has neither a value nor a lower bound.
  function shadeGaps({ ctx, bbox, data: [times, ...columns], valToPos }, colour) {
    const line = columns[0].map((value, at) => value ?? columns[columns.length / 2]?.[at]);
    const x = (i) => valToPos(times[Math.min(Math.max(i, 0), times.length - 1)], "x", true);
    ctx.save();
    ctx.fillStyle = colour;
    for (let first = 0, end = 0; first < times.length; first = end + 1) {
      for (end = first; end < times.length && line[end] == null; ) end++;
      if (end > first) ctx.fillRect(x(first - 1), bbox.top, x(end) - x(first - 1), bbox.height);
    }
    ctx.restore();
  }

  function draw(box) {
    const source = () => document.getElementById(box.dataset.plot);
    const points = () => JSON.parse(source().dataset.points);
    const unit = box.dataset.unit, write = units[unit];
    // The columns after those of the legend's lines are lower bounds of the same lines.
    const lines = source().querySelectorAll("small").length;
    const label = (data, i, at) => (data[1 + i][at] != null ? write(data[1 + i][at])
      : data[1 + lines + i]?.[at] != null ? `≥ ${write(data[1 + lines + i][at])}` : "–");
    const colour = (i) => getComputedStyle(source().querySelectorAll("small")[i % lines], "::before").backgroundColor;
    const axis = { font: `11px ${getComputedStyle(box).fontFamily}`, stroke: () => getComputedStyle(box).color, ticks: { show: false } };
    const tip = Object.assign(document.createElement("div"), { className: "tip", hidden: true });
    const size = () => ({ width: box.clientWidth, height: box.clientHeight });
    const plot = new uPlot({
      ...size(),
      padding: [12, 24, 0, 0],
      legend: { show: false },
      cursor: { y: false, drag: { x: false }, sync: { key: "plots" } },
      scales: {
        x: { range: ({ data: [times] }) => (times.length ? [Math.min(times[0], times.at(-1) - 60), times.at(-1)] : [null, null]) },
        y: { range: (_, low, high) => [0, Math.max((high ?? 0) * 1.15, least[unit])] },
      },
      axes: [
        { ...axis, size: 24, space: 80, grid: { show: false }, values: (_, ticks) => ticks.map((t) => clock(t).slice(0, ticks.every((s) => s % 60 === 0) ? 5 : 8)) },
        { ...axis, size: 60, space: 28, values: (_, ticks) => ticks.map(write), ...(unit === "bytes" && { incrs: doublings }),
          grid: { width: 1, stroke: () => getComputedStyle(box).borderTopColor } },
      ],
      series: [{}, ...points().slice(1).map((_, i) => ({
        width: 1.75,
        stroke: () => colour(i),
        dash: i < lines ? [] : [5, 4],
        fill: () => (unit === "ms" || i >= lines ? null : colour(i).replace("rgb", "rgba").replace(")", ", 0.12)")),
        // A value between two gaps has no line.
        points: { size: 4, fill: () => colour(i), show: false,
          filter: (u, s) => u.data[s].flatMap((v, at, all) => (v != null && all[at - 1] == null && all[at + 1] == null ? [at] : [])) },
      }))],
      hooks: {
        drawClear: [(u) => "shade" in box.dataset && shadeGaps(u, getComputedStyle(box).outlineColor)],
        setCursor: [({ cursor: { idx }, data }) => {
          tip.hidden = idx == null;
          if (tip.hidden) return;
          tip.textContent = [clock(data[0][idx]), ...Array.from({ length: lines }, (_, i) => label(data, i, idx))].join(" · ");
        }],
      },
    }, points(), box);
    box.append(tip);
    new ResizeObserver(() => plot.setSize(size())).observe(box);
    document.addEventListener("refreshed", () => plot.setData(points()));
    document.addEventListener("themed", () => plot.redraw());
    matchMedia("(prefers-color-scheme: dark)").addEventListener("change", () => plot.redraw());
  }

  document.querySelectorAll("[data-plot]").forEach(draw);
})();
