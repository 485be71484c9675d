// Formats numbers, durations and client-supplied text. A missing value is shown as a dash.

const MISSING = "–";

/** Wraps a formatter so that it accepts null and undefined. */
const optional = (format) => (value) => (value === null || value === undefined ? MISSING : format(value));

/** Returns null instead of dividing by zero. */
export const ratio = (part, whole) => (whole > 0 ? part / whole : null);

/** Rounds to an integer, or to three significant digits below 100. */
export const formatNumber = optional((value) =>
  value.toLocaleString("en", Math.abs(value) >= 100 ? { maximumFractionDigits: 0 } : { maximumSignificantDigits: 3 }));

/** Formats a count with its noun, such as "1 record" or "2 records". */
export const formatCount = (count, noun) => `${formatNumber(count)} ${noun}${count === 1 ? "" : "s"}`;

export const formatRate = optional((perSecond) => `${formatNumber(perSecond)}/s`);

/** A small fraction is never rounded to zero, which would hide rare errors. */
export const formatPercent = optional((fraction) =>
  (fraction > 0 && fraction < 0.001 ? "<0.1%" : `${Number((100 * fraction).toFixed(1))}%`));

export const formatSeconds = optional((seconds) => {
  if (seconds > 0 && seconds < 1) return `${formatNumber(1000 * seconds)} ms`;
  if (seconds < 120) return `${formatNumber(seconds)} s`;
  return seconds < 7200 ? `${formatNumber(seconds / 60)} min` : `${formatNumber(seconds / 3600)} h`;
});

export const formatBytes = optional((bytes) => {
  const units = ["B", "kB", "MB", "GB", "TB"];
  const exponent = Math.min(units.length - 1, Math.floor(Math.log10(Math.max(1, Math.abs(bytes))) / 3));
  return `${formatNumber(bytes / 1000 ** exponent)} ${units[exponent]}`;
});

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

/** Formats Unix seconds as a local time of day. */
export function formatTime(unixSeconds, withSeconds = true) {
  const options = { timeStyle: withSeconds ? "medium" : "short", hourCycle: "h23" };
  return new Date(1000 * unixSeconds).toLocaleTimeString("en", options);
}

/** Turns an API name such as `at_most_once` into words. */
export const formatName = (name) => name.replaceAll("_", " ");

/** Returns a scope's source without the endpoint that some routes append to it. */
export const sourceName = ({ scope_source: source }) => source.split(" ")[0];

/** Returns whether a stored key is the hash of a key that could not be stored as it was. */
export const isHashed = (key) => /^sha256:(text|bytes):/.test(key);

/** Escapes control and bidirectional characters and unusual spaces, which could make one string look like another. */
export const escapeInvisible = (text) =>
  text.replace(/(?! )[\p{Cc}\p{Cf}\p{Z}]/gu, (character) => `\\u{${character.codePointAt(0).toString(16)}}`);
