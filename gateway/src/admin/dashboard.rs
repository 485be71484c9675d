//! Serves the dashboard's embedded static files. They need no token because they load all data
//! through the API.

use axum::Router;
use axum::routing::get;
use http::header::{CONTENT_SECURITY_POLICY, CONTENT_TYPE};

/// Allows only same-origin scripts, styles and requests. Forbids inline code and framing.
const CSP: &str = "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; img-src data:; \
     frame-ancestors 'none'; base-uri 'none'; form-action 'none'";

const JAVASCRIPT: &str = "text/javascript; charset=utf-8";
const CSS: &str = "text/css; charset=utf-8";

/// Embeds a file of the `dashboard` directory.
macro_rules! asset {
    ($name:literal, $media_type:expr) => {
        (concat!("/dashboard/", $name), $media_type, include_str!(concat!("dashboard/", $name)))
    };
}

/// Path, type and content of each file.
const FILES: &[(&str, &str, &str)] = &[
    ("/", "text/html; charset=utf-8", include_str!("dashboard/index.html")),
    asset!("style.css", CSS),
    asset!("api.js", JAVASCRIPT),
    asset!("attention.js", JAVASCRIPT),
    asset!("audit.js", JAVASCRIPT),
    asset!("change.js", JAVASCRIPT),
    asset!("chart.js", JAVASCRIPT),
    asset!("dom.js", JAVASCRIPT),
    asset!("format.js", JAVASCRIPT),
    asset!("input.js", JAVASCRIPT),
    asset!("listing.js", JAVASCRIPT),
    asset!("main.js", JAVASCRIPT),
    asset!("outage.js", JAVASCRIPT),
    asset!("record.js", JAVASCRIPT),
    asset!("records.js", JAVASCRIPT),
    asset!("store.js", JAVASCRIPT),
    asset!("traffic.js", JAVASCRIPT),
    asset!("url.js", JAVASCRIPT),
    asset!("uplot/LICENSE", "text/plain; charset=utf-8"),
    asset!("uplot/uPlot.iife.min.js", JAVASCRIPT),
    asset!("uplot/uPlot.min.css", CSS),
];

pub(crate) fn is_asset(path: &str) -> bool {
    FILES.iter().any(|(asset, ..)| *asset == path)
}

pub(crate) fn routes<S: Clone + Send + Sync + 'static>() -> Router<S> {
    FILES.iter().fold(Router::new(), |router, &(path, media_type, content)| {
        let headers = [(CONTENT_TYPE, media_type), (CONTENT_SECURITY_POLICY, CSP)];
        router.route(path, get((headers, content)))
    })
}
