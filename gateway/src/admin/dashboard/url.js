// Keeps the view in the page's URL: the time range, the search and the open record. Controls only change the URL,
// and the page follows it, so Back, a reload and a shared link all show the same view.

/** Sets query parameters, and removes those with an empty value. `replace` adds no entry to the browser's history. */
export function navigate(changes, { replace = false } = {}) {
  const url = new URL(location.pathname, location);
  const parameters = { ...Object.fromEntries(new URLSearchParams(location.search)), ...changes };
  url.search = new URLSearchParams(Object.entries(parameters).filter(([, value]) => value));
  history[replace || url.search === location.search ? "replaceState" : "pushState"](null, "", url);
  dispatchEvent(new PopStateEvent("popstate"));
}

/** Calls `render` with the values of these query parameters, now and whenever one of them changes. */
export function follow(names, render) {
  let rendered = null;
  const check = () => {
    const parameters = new URLSearchParams(location.search);
    const values = Object.fromEntries(names.map((name) => [name, parameters.get(name) ?? ""]));
    if (rendered === JSON.stringify(values)) return;
    rendered = JSON.stringify(values);
    render(values);
  };
  addEventListener("popstate", check);
  check();
}
