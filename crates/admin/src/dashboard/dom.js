// DOM and formatting helpers. Content is always inserted as text, never parsed as HTML, because
// records contain client-supplied data.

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

export const formValues = (form) => Object.fromEntries(new FormData(form));

/** Escapes control and bidirectional characters, which could make one string look like another. */
export const escapeInvisible = (text) =>
  text.replace(/[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/gu, (character) => `\\u{${character.codePointAt(0).toString(16)}}`);

/** Renders an RFC 3339 timestamp as "5 min ago", with the local time as a tooltip. */
export function relativeTime(timestamp) {
  if (!timestamp) return "–";
  const date = new Date(timestamp);
  const age = formatDuration((Date.now() - date.getTime()) / 1000);
  return element("time", `${age} ago`, { datetime: timestamp, title: date.toLocaleString() });
}

/** Formats a duration with its two largest units, such as "2 h 5 min". */
export function formatDuration(seconds) {
  const units = [["d", 86_400], ["h", 3600], ["min", 60], ["s", 1]];
  let remaining = Math.max(0, Math.floor(seconds));
  const parts = [];
  for (const [unit, size] of units) {
    if (remaining >= size) parts.push(`${Math.floor(remaining / size)} ${unit}`);
    remaining %= size;
  }
  return parts.slice(0, 2).join(" ") || "0 s";
}

/** Rounds to an integer, or to three significant digits below 100. */
export function formatNumber(value) {
  if (value >= 100) return Math.round(value).toLocaleString("en");
  return value.toLocaleString("en", { maximumSignificantDigits: 3 });
}
