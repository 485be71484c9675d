// DOM helpers. Content is always inserted as text, never parsed as HTML, because records contain
// client-supplied data.

import { escapeInvisible, formatDuration, isHashed, sourceName } from "/dashboard/format.js";

export const byId = (id) => document.getElementById(id);

/** Creates an element. `content` is a string, a node or an array of them. Nulls are skipped. */
export function element(tag, content = [], attributes = {}) {
  const node = document.createElement(tag);
  for (const [name, value] of Object.entries(attributes)) node.setAttribute(name, value);
  node.append(...[content].flat().filter((child) => child !== null && child !== undefined));
  return node;
}

export function button(label, onClick, attributes = {}) {
  const node = element("button", label, { type: "button", ...attributes });
  node.onclick = onClick;
  return node;
}

/** Creates a label in one of the colors `ok`, `warning`, `error`, `info` and `neutral`. */
export const badge = (text, color) => element("span", text, { class: `badge ${color}` });

/** Shows client-supplied text exactly. A space at either end is escaped, because nobody would see it. */
export const exact = (text, attributes = { class: "code" }) => element("bdi", escapeInvisible(text).replace(/^ | $/g, "\\u{20}"), attributes);

/** Like `exact`, for a table's cell. It is never cut off, because two scopes or keys can differ in any one character. */
export const wrapped = (text) => exact(text, { class: "wrapped" });

/** Like `exact`, on one line. The tooltip has the part that does not fit. */
const clipped = (text) => exact(text, { class: "clipped", title: escapeInvisible(text) });

/** Says where the scope of a record or an audit entry came from. The same value from another source is another caller. */
export const sourceNote = (record) => element("span", [" from ", wrapped(sourceName(record))], { class: "note" });

/** Says that the key of a record or an audit entry is a hash. It would otherwise look unrelated to the key that was searched. */
export const hashNote = ({ key }) => (isHashed(key) ? element("span", " (hashed)", { class: "note" }) : null);

/** Shows pairs of a label and its content. */
export const details = (rows) =>
  element("dl", rows.flatMap(([label, value]) => [element("dt", label), element("dd", value)]), { class: "details" });

export const numberCell = (content) => element("td", content, { class: "number" });

/** Shows a request's method and path. */
export const requestLine = ({ method, path, route }) =>
  // The SQL interface does not require a method and path.
  element("span", [element("span", escapeInvisible(method), { class: "method" }), " ", clipped(path || route || "–")], { class: "request" });

/**
 * Replaces the children of `parent` but keeps unchanged nodes, so that a refresh does not take away
 * the keyboard focus or a text selection. Buttons that look the same must therefore do the same.
 */
export function update(parent, children) {
  children.forEach((child, index) => {
    const old = parent.childNodes[index];
    if (!old) parent.append(child);
    else if (old.isEqualNode(child)) return;
    else if (old.matches?.("tr, li, div") && old.cloneNode().isEqualNode(child.cloneNode())) update(old, [...child.childNodes]);
    else old.replaceWith(child);
  });
  while (parent.childNodes.length > children.length) parent.lastChild.remove();
}

/** Fills a table. If it has no rows, the element `ID-empty` is shown in its place. */
export function updateTable(id, rows) {
  update(byId(id).tBodies[0], rows);
  byId(id).hidden = rows.length === 0;
  byId(`${id}-empty`).hidden = rows.length > 0;
}

export const formValues = (form) => Object.fromEntries(new FormData(form));

const formatAge = (timestamp) => `${formatDuration((Date.now() - Date.parse(timestamp)) / 1000)} ago`;

/** Renders an RFC 3339 timestamp as "5 min ago", with the local time as a tooltip. */
export const relativeTime = (timestamp) =>
  element("time", formatAge(timestamp), { datetime: timestamp, title: new Date(timestamp).toLocaleString(undefined, { hourCycle: "h23" }) });

/** Says when data was read from the store, and offers to read it again. */
export const readNotice = (date, reload) =>
  [element("span", ["Read ", relativeTime(date.toISOString()), ". "]), button("Refresh", reload, { class: "link" })];

/** Keeps the ages correct in lists that are not reloaded. */
export function refreshRelativeTimes() {
  for (const time of document.querySelectorAll("time[datetime]")) time.textContent = formatAge(time.dateTime);
}
