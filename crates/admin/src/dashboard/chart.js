// An SVG line chart. The legend gives the latest values as text, for screen readers.

import { element, formatNumber } from "/dashboard/dom.js";

const SVG_NAMESPACE = "http://www.w3.org/2000/svg";
const WIDTH = 600;
const HEIGHT = 150;
// The margins keep strokes from being clipped.
const MARGIN_TOP = 4;
const MARGIN_BOTTOM = 2;

/** Draws `series`, a list of `[name, values]`, in `container`. A null value is a gap in the line. */
export function drawChart(container, unit, series) {
  const max = Math.max(0, ...series.flatMap(([, values]) => values.filter((value) => value !== null)));
  const svg = svgElement("svg", { viewBox: `0 0 ${WIDTH} ${HEIGHT}`, preserveAspectRatio: "none", "aria-hidden": "true" });
  svg.append(svgElement("line", { class: "axis", x1: 0, x2: WIDTH, y1: HEIGHT - 1, y2: HEIGHT - 1 }));
  series.forEach(([, values], seriesIndex) => {
    for (const segment of segments(values)) {
      const points = segment.map(([index, value]) => `${scaleX(index, values.length)},${scaleY(value, max)}`);
      svg.append(svgElement("polyline", { class: `series-${seriesIndex}`, points: points.join(" ") }));
    }
  });
  const legend = series.map(([name, values], seriesIndex) => {
    const last = values.at(-1);
    const text = last === null || last === undefined ? "–" : formatNumber(last) + unit;
    return element("li", `${name} ${text}`, { class: `series-${seriesIndex}` });
  });
  const maxLabel = element("div", `Max ${formatNumber(max)}${unit}`, { class: "note" });
  container.replaceChildren(maxLabel, svg, element("ul", legend, { class: "legend" }));
}

function scaleX(index, count) {
  return count > 1 ? (index * WIDTH) / (count - 1) : 0;
}

function scaleY(value, max) {
  const fraction = max > 0 ? value / max : 0;
  return HEIGHT - MARGIN_BOTTOM - fraction * (HEIGHT - MARGIN_TOP - MARGIN_BOTTOM);
}

/** Splits values at the gaps into lists of `[index, value]`. */
function segments(values) {
  const result = [[]];
  values.forEach((value, index) => {
    if (value === null) result.push([]);
    else result.at(-1).push([index, value]);
  });
  return result.filter((segment) => segment.length > 0);
}

function svgElement(name, attributes) {
  const node = document.createElementNS(SVG_NAMESPACE, name);
  for (const [key, value] of Object.entries(attributes)) node.setAttribute(key, value);
  return node;
}
