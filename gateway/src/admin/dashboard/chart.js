// A time series chart with a legend, a tooltip and a text alternative. uPlot draws it on a canvas.

import { byId, element, update } from "/dashboard/dom.js";
import { formatTime } from "/dashboard/format.js";

const HEIGHT = 168;
/** The time axis of a gateway that has just started is still this long. */
const MIN_SPAN_SECONDS = 30;
const TOOLTIP_OFFSET = 12;
/** Tick distances for durations in seconds, chosen to be round in the unit that is shown. */
export const TIME_STEPS = [
  0.001, 0.002, 0.005, 0.01, 0.02, 0.05, 0.1, 0.25, 0.5, 1, 2, 5, 10, 20, 30, 60, 300, 600, 1800, 3600,
  ...[2, 6, 12, 24, 120, 720, 8760].map((hours) => 3600 * hours),
];

/** A canvas cannot use CSS variables, so colors are looked up on every draw. */
const themeColor = (name) => () => getComputedStyle(document.documentElement).getPropertyValue(`--${name}`);

export class Chart {
  #container;
  #options;
  #plot;
  #legend = element("ul", [], { class: "legend" });
  #tooltip = element("div", [], { class: "tooltip", hidden: "" });
  #empty;
  #timeRange = [0, 1];
  #columns = [];

  /**
   * Creates a chart in the element `id`. The options are:
   * - `series`: a list of `{ name, color, value }`. `value` maps an interval from `/api/v1/metrics` to a
   *   number, or to null for a gap.
   * - `format`: formats a value with its unit.
   * - `minTop`: the lowest maximum of the value axis, which keeps an idle chart from magnifying noise.
   * - `steps`: the allowed distances between ticks on the value axis, if not decimal.
   * - `isStacked`: draws the series as bands on top of each other, so that equal values do not hide each other.
   * - `emptyText`: shown if there is no value to draw.
   */
  constructor(id, options) {
    this.#container = byId(id);
    this.#options = options;
    this.#empty = element("p", options.emptyText, { class: "chart-empty", hidden: "" });
    this.#plot = new uPlot(this.#plotOptions(), [[], ...options.series.map(() => [])], this.#container);
    this.#plot.ctx.canvas.setAttribute("role", "img");
    this.#plot.over.append(this.#empty, this.#tooltip);
    this.#container.append(this.#legend);
    new ResizeObserver(() => this.#plot.setSize(this.#size())).observe(this.#container);
    matchMedia("(prefers-color-scheme: dark)").addEventListener("change", () => this.#plot.redraw());
  }

  /** Draws a response of `/api/v1/metrics`. */
  render({ intervals, total }) {
    const { series, isStacked } = this.#options;
    const columns = series.map(({ value }) => intervals.map((interval) => value(interval) ?? null));
    this.#columns = columns;
    this.#timeRange = [Math.min(intervals[0].end, total.end - MIN_SPAN_SECONDS), total.end];
    this.#plot.setData([intervals.map(({ end }) => end), ...(isStacked ? stack(columns) : columns)]);
    const hasValues = columns.flat().some((value) => value !== null);
    this.#empty.hidden = hasValues;
    // One series needs no legend, because the chart's title names it.
    update(this.#legend, series.length > 1 ? series.map((item) => element("li", seriesLabel(item))) : []);
    this.#plot.ctx.canvas.setAttribute("aria-label", hasValues ? this.#describe(columns) : this.#options.emptyText);
  }

  #describe(columns) {
    const { series, format } = this.#options;
    const sentences = series.map(({ name }, index) => {
      const values = columns[index].filter((value) => value !== null);
      if (values.length === 0) return `${name}: no data.`;
      const [latest, lowest, highest] = [values.at(-1), Math.min(...values), Math.max(...values)].map(format);
      return `${name}: latest ${latest}, lowest ${lowest}, highest ${highest}.`;
    });
    const [start, end] = this.#timeRange.map((time) => formatTime(time));
    return `Line chart from ${start} to ${end}. ${sentences.join(" ")}`;
  }

  #size() {
    return { width: this.#container.clientWidth, height: HEIGHT };
  }

  #plotOptions() {
    const { series, format, minTop, steps, isStacked } = this.#options;
    const axis = {
      stroke: themeColor("muted"),
      font: `11px ${getComputedStyle(document.body).fontFamily}`,
      grid: { stroke: themeColor("grid"), width: 1 },
      ticks: { show: false },
    };
    const timeLabels = (_plot, times, _axis, _space, step) => times.map((time) => formatTime(time, step < 60));
    // Ticks that are more than 30 seconds apart fall on whole minutes, so their labels need less room.
    const timeSpace = (_plot, _axis, min, max, width) => ((44 * (max - min)) / width > 30 ? 44 : 72);
    return {
      ...this.#size(),
      padding: [8, 24, 0, 0],
      legend: { show: false },
      cursor: { y: false, drag: { x: false, y: false }, sync: { key: "dashboard" }, points: { size: 7 } },
      scales: {
        x: { range: () => this.#timeRange },
        y: { range: (_plot, _min, max) => [0, Math.max(minTop, 1.1 * (max ?? 0))] },
      },
      axes: [
        { ...axis, size: 24, space: timeSpace, grid: { show: false }, values: timeLabels },
        { ...axis, size: 60, space: 26, ...(steps && { incrs: steps }), values: (_plot, ticks) => ticks.map(format) },
      ],
      series: [{}, ...series.map(({ name, color }, index) => ({
        label: name,
        stroke: themeColor(color),
        fill: isStacked || index === 0 ? () => themeColor(color)() + (isStacked ? "" : "1a") : undefined,
        width: isStacked ? 1 : 1.75,
        // Later lines have gaps and smaller points, so that they do not hide an earlier line with the same values.
        dash: isStacked || index === 0 ? [] : [8 / index, 3],
        points: { show: false, size: Math.max(4, 9 - 3 * index), fill: themeColor(color), filter: isolatedPoints },
      }))],
      hooks: { setCursor: [() => this.#renderTooltip()] },
    };
  }

  #renderTooltip() {
    const { cursor: { idx: index, left }, data, over } = this.#plot;
    // All charts share the cursor, but only the one under the pointer shows a tooltip.
    this.#tooltip.hidden = index === null || data[0][index] === undefined || !over.matches(":hover");
    if (this.#tooltip.hidden) return;
    const { series, format } = this.#options;
    const rows = series.map((item, column) =>
      element("div", [element("span", seriesLabel(item)), " ", element("b", format(this.#columns[column][index]))]));
    this.#tooltip.replaceChildren(element("time", formatTime(data[0][index])), ...rows);
    const width = this.#tooltip.offsetWidth;
    const fitsRight = left + TOOLTIP_OFFSET + width <= over.clientWidth;
    const position = fitsRight ? left + TOOLTIP_OFFSET : left - TOOLTIP_OFFSET - width;
    this.#tooltip.style.left = `${Math.max(-over.offsetLeft, position)}px`;
  }
}

const seriesLabel = ({ name, color }) => [element("i", [], { class: `swatch ${color}` }), name];

/** Adds the later series to each series. They are drawn over it, which leaves a band as high as its own value. */
const stack = (columns) => columns.map((values, first) =>
  values.map((value, index) => (value === null ? null : columns.slice(first).reduce((sum, column) => sum + column[index], 0))));

/** Selects the values between two gaps, which a line alone would leave invisible. */
function isolatedPoints(plot, seriesIndex) {
  const values = plot.data[seriesIndex];
  const isMissing = (index) => (values[index] ?? null) === null;
  return [...values.keys()].filter((index) => !isMissing(index) && isMissing(index - 1) && isMissing(index + 1));
}
