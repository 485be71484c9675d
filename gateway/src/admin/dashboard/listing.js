// A table that shows the latest answer to one query, page by page, and says how old that answer is.

import { getFromStore } from "/dashboard/api.js";
import { byId, readNotice, update } from "/dashboard/dom.js";

const PAGE_SIZE = 20;
/**
 * A query is repeated only after this many times its duration, so that a scan does not keep a large store busy. A failed
 * query without a filter is exempt, because it was waiting for the store and not scanning it.
 */
const REST_FACTOR = 10;

export class Listing {
  /** The query that the table shows or is loading. */
  filter = null;
  items = [];
  /** The cursor of the next page, or null if the table shows everything. */
  next = null;
  #options;
  #latestLoad = 0;
  #refreshAt = Infinity;

  /**
   * `id` names the table, its parts `ID-age`, `ID-message` and `ID-more`, and the list at `/api/v1/ID`. `toRow` renders
   * an item, and `emptyText` takes whether the query has a filter.
   */
  constructor(options) {
    this.#options = options;
    byId(`${options.id}-more`).onclick = () => this.load(this.filter, this.next);
  }

  /** Loads a page, and returns whether nothing matches. The answer is dropped if a later load has started. */
  async load(filter = this.filter, cursor = null) {
    const { id, emptyText } = this.#options;
    const [load, started] = [++this.#latestLoad, new Date()];
    this.#refreshAt = Infinity;
    byId(`${id}-more`).disabled = true;
    // Remove the results of another query, which would look like the answer while this one is running.
    if (filter !== this.filter) {
      [this.filter, this.items, this.next] = [filter, [], null];
      byId(`${id}-age`).replaceChildren();
      this.#render("Searching… In a large store, this can take up to a minute.");
    }
    const query = new URLSearchParams(Object.entries({ ...filter, cursor, limit: PAGE_SIZE }).filter(([, value]) => value));
    const page = await getFromStore(`/api/v1/${id}?${query}`).catch((error) => ({ error }));
    if (load !== this.#latestLoad) return false;
    byId(`${id}-more`).disabled = false;
    // An invalid filter would fail again. A list of several pages stays still, so that its rows do not move away from
    // the pointer.
    const isRepeated = page.error ? page.error.status !== 400 : !cursor && !page.next;
    const hasFilter = Object.values(filter).some(Boolean);
    if (isRepeated) this.#refreshAt = Date.now() + (page.error && !hasFilter ? 0 : REST_FACTOR * (Date.now() - started));
    if (page.error) return this.#render(page.error.message, "error");
    this.items = [...(cursor ? this.items : []), ...page[id]];
    this.next = page.next;
    if (!cursor) update(byId(`${id}-age`), readNotice(started, () => this.load()));
    this.#render(this.items.length > 0 ? "" : emptyText(hasFilter));
    return this.items.length === 0;
  }

  /** Repeats a query whose answer fits on one page, or that failed while the store was unavailable. */
  refreshIfDue() {
    if (Date.now() >= this.#refreshAt) this.load();
  }

  #render(message, className = "") {
    const { id, toRow } = this.#options;
    update(byId(id).tBodies[0], this.items.map(toRow));
    byId(id).hidden = this.items.length === 0;
    byId(`${id}-more`).hidden = !this.next;
    Object.assign(byId(`${id}-message`), { textContent: message, hidden: !message, className: `empty ${className}` });
  }
}
