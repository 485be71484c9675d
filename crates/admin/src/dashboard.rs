//! Serves the dashboard's embedded static files. They need no token because they load all data
//! through the API.

use axum::Router;
use axum::routing::get;
use http::header::{CONTENT_SECURITY_POLICY, CONTENT_TYPE};

/// Allows only same-origin scripts, styles and requests. Forbids inline code and framing.
const CSP: &str = "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; img-src data:; \
     frame-ancestors 'none'; base-uri 'none'; form-action 'none'";

const JAVASCRIPT: &str = "text/javascript; charset=utf-8";

/// Path, type and content of each file.
const FILES: [(&str, &str, &str); 10] = [
    ("/", "text/html; charset=utf-8", include_str!("dashboard/index.html")),
    ("/dashboard/style.css", "text/css; charset=utf-8", include_str!("dashboard/style.css")),
    ("/dashboard/main.js", JAVASCRIPT, include_str!("dashboard/main.js")),
    ("/dashboard/api.js", JAVASCRIPT, include_str!("dashboard/api.js")),
    ("/dashboard/dom.js", JAVASCRIPT, include_str!("dashboard/dom.js")),
    ("/dashboard/chart.js", JAVASCRIPT, include_str!("dashboard/chart.js")),
    ("/dashboard/live.js", JAVASCRIPT, include_str!("dashboard/live.js")),
    ("/dashboard/records.js", JAVASCRIPT, include_str!("dashboard/records.js")),
    ("/dashboard/record.js", JAVASCRIPT, include_str!("dashboard/record.js")),
    ("/dashboard/change.js", JAVASCRIPT, include_str!("dashboard/change.js")),
];

pub(crate) fn is_asset(path: &str) -> bool {
    FILES.iter().any(|(asset, ..)| *asset == path)
}

pub(crate) fn routes<S: Clone + Send + Sync + 'static>() -> Router<S> {
    FILES.into_iter().fold(Router::new(), |router, (path, media_type, content)| {
        let headers = [(CONTENT_TYPE, media_type), (CONTENT_SECURITY_POLICY, CSP)];
        router.route(path, get((headers, content)))
    })
}
