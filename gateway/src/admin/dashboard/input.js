// Interprets what an operator has typed or pasted.

export const UUID = /[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}/i;

/**
 * Returns the value that pasted text most likely stands for: without the spaces around it, a header's name, its quotes,
 * or this page's escapes. A real scope or key can have any of those, so search for the text itself first.
 */
export function cleanPasted(text) {
  const cleaned = text
    .replace(/^[\s\p{Cf}]*(?:(?:idempotency-key|x-[\w-]+): *)?|[\s\p{Cf}]+$/giu, "")
    .replace(/^["'`“](.+)["'`”],?$/, (_, quoted) => quoted.replace(/\\(["\\])/g, "$1"))
    .replace(/\\u\{([0-9a-f]{1,5})\}/g, (_, hex) => String.fromCodePoint(Number.parseInt(hex, 16)));
  // A route that requires UUIDs stores its keys in lowercase.
  return cleaned === text ? text.replace(UUID, (uuid) => uuid.toLowerCase()) : cleaned;
}

/** Returns the response that the fields of a resolution describe, or throws an error that names the wrong field. */
export function parseResponse({ status, headers, body }) {
  if (!/^[2-5]\d\d$/.test(status.trim())) throw new Error("Status must be a number from 200 to 599, such as 201.");
  const lines = headers.split("\n").filter((line) => line.trim()).map((line) => {
    const [, name, value] = line.match(/^\s*([^\s:]+):(.*)$/s) ?? [];
    if (!name) throw new Error(`The header line “${line}” must have the form “Name: value”.`);
    return [name, value.trim()];
  });
  if (!body && /^\s*content-type:.*json/im.test(headers)) {
    throw new Error("The body is empty, which is not valid JSON. Enter a body, or remove the Content-Type header.");
  }
  return { status: Number(status), headers: lines, body };
}
