// A table that shows the latest answer to one query, page by page, and says how old that answer is.
//
// The table also reloads by itself, and reads later pages in their present state. It therefore keeps track of which
// record versions existed when the operator last asked for the list, with Search or Refresh. See `wasAskedFor`.

import { getFromStore } from "/dashboard/api.js";
import { byId, element, readNotice, update } from "/dashboard/dom.js";

const PAGE_SIZE = 20;
/** The most items that the admin API returns at once. */
const MAX_LIMIT = 1000;
/** A scan that takes the server longer than this is repeated only on request, so that an open tab does not keep a large store busy. */
const SLOW_SCAN_MS = 100;
/** Every store has an index of the records in these states. */
const INDEXED_STATES = ["processing", "unknown"];

const hasFilter = (filter) => Object.values(filter).some(Boolean);
/** Any other query is slow only while it waits for the store, and must be repeated once the store is back. */
const mayScan = (filter) => hasFilter(filter) && !INDEXED_STATES.includes(filter.state);

/** Requests a page of the list at `/api/v1/ID`. Empty parameters are left out. */
export const getList = (id, parameters, signal) =>
  getFromStore(`/api/v1/${id}?${new URLSearchParams(Object.entries(parameters).filter(([, value]) => value))}`, signal);

/** Reads up to `count` items from `cursor` on, in as many requests as that takes. */
async function readItems(id, parameters, cursor, count, signal) {
  const items = [];
  const unchanged = [];
  let next = cursor;
  let readAt;
  let durationMs = 0;
  do {
    const page = await getList(id, { ...parameters, cursor: next, limit: Math.min(count - items.length, MAX_LIMIT) }, signal);
    items.push(...page[id]);
    unchanged.push(...(page.unchanged ?? []));
    readAt ??= page.read_at;
    durationMs += page.durationMs;
    next = page.next;
  } while (next && items.length < count);
  return { items, next, readAt, unchanged, durationMs };
}

export class Listing {
  /** The query that the table shows or is loading. */
  filter = null;
  items = [];
  /** The cursor of the next page, or null if the table shows everything. */
  next = null;
  #options;
  /** Each load aborts the previous one, whose answer is then dropped. */
  #latestLoad = new AbortController();
  #isRepeated = false;
  /** Whether the previous read of this query was fast. */
  #wasFast = false;
  /** The versions that existed when the operator last asked for the list, or null until the query has had an answer. */
  #askedVersions = null;
  /** The store's time of that read, if it left pages unread. */
  #askedAt = null;

  /**
   * `id` names the table, its parts `ID-age`, `ID-message` and `ID-more`, and the list at `/api/v1/ID`. `toRows` renders
   * the items, and `emptyText` takes whether the query has a filter.
   */
  constructor(options) {
    this.#options = options;
    byId(`${options.id}-more`).onclick = () => this.loadMore(PAGE_SIZE);
  }

  /**
   * Shows the first page of a new query, or reads all shown pages again, because the operator has asked for it. Returns
   * whether the table has that answer.
   */
  ask(filter = this.filter) {
    // Remove the results of another query, which would look like the answer while this one is running.
    if (filter !== this.filter) {
      [this.filter, this.items, this.next] = [filter, [], null];
      [this.#askedVersions, this.#askedAt] = [null, null];
      this.#wasFast = false;
      byId(`${this.#options.id}-age`).replaceChildren();
      this.#render("Searching… In a large store, this can take up to a minute.");
    }
    return this.#load({ isAsked: true });
  }

  /** Reads all shown pages again, although the operator has not asked for it. */
  reload() {
    return this.#load({});
  }

  /** Returns whether a record had this version, and matched the query, when the operator last asked for the list. */
  wasAskedFor({ version }) {
    return Boolean(this.#askedVersions?.has(version));
  }

  /** Appends up to `count` items, and leaves the others as they were read. Returns whether it has succeeded. */
  loadMore(count) {
    return this.#load({ cursor: this.next, count });
  }

  async #load({ cursor = null, count = PAGE_SIZE * Math.max(1, Math.ceil(this.items.length / PAGE_SIZE)), isAsked = false }) {
    const { id, emptyText } = this.#options;
    this.#latestLoad.abort();
    this.#latestLoad = new AbortController();
    const [{ filter }, { signal }, started] = [this, this.#latestLoad, new Date()];
    this.#isRepeated = false;
    byId(`${id}-more`).disabled = true;
    const parameters = { ...filter, as_of: isAsked ? null : this.#askedAt };
    const page = await readItems(id, parameters, cursor, count, signal).catch((error) => ({ error }));
    if (signal.aborted) return false;
    byId(`${id}-more`).disabled = false;
    // An invalid filter would fail again. A list of several pages stays still, so that its rows do not move away from
    // the pointer.
    const isRepeatable = page.error ? page.error.status !== 400 : !cursor && !page.next && page.items.length <= PAGE_SIZE;
    const isFast = (page.error ?? page).durationMs <= SLOW_SCAN_MS;
    // Repeat a query that was fast until now, because it may only have waited for a lock.
    const isSlow = mayScan(filter) && !isFast && !this.#wasFast;
    this.#wasFast = isFast;
    this.#isRepeated = isRepeatable && !isSlow;
    if (page.error) {
      this.#render(page.error.message, "error");
      return false;
    }
    this.items = [...(cursor ? this.items : []), ...page.items];
    this.next = page.next;
    // Take the first answer for the one that the operator asked for, even if only a reload has got it, for example after
    // an outage. Every row would otherwise count as newer than the search.
    if (isAsked || !this.#askedVersions) {
      this.#askedVersions = new Set(page.items.map(({ version }) => version));
      this.#askedAt = page.next && page.readAt;
    }
    for (const version of page.unchanged) this.#askedVersions.add(version);
    const slowNote = element("span", isSlow ? "This search is slow, so it does not refresh by itself. " : "");
    if (!cursor) update(byId(`${id}-age`), [slowNote, ...readNotice(started, () => this.ask())]);
    this.#render(this.items.length > 0 ? "" : emptyText(hasFilter(filter)));
    return true;
  }

  /** Repeats a query whose answer fits on one page, or that failed during an outage, unless it is a slow scan. */
  refreshIfDue() {
    if (this.#isRepeated) this.reload();
  }

  #render(message, className = "") {
    const { id, toRows } = this.#options;
    update(byId(id).tBodies[0], toRows(this.items));
    byId(id).hidden = this.items.length === 0;
    byId(`${id}-more`).hidden = !this.next;
    Object.assign(byId(`${id}-message`), { textContent: message, hidden: !message, className: `empty ${className}` });
  }
}
