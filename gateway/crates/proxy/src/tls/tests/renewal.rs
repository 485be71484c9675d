//! Reloading of changed TLS files.
//!
//! `Tls::reload` returns the listener's result and then the upstream's.

use std::sync::Arc;

use oncekey_testkit::store::advance_time;
use tokio::sync::watch;

use super::*;
use crate::tls::Tls;
use crate::tls::reload::ReloadResult;

#[test]
fn reloads_valid_files_and_rejects_invalid_ones_once() {
    let files = TlsFiles::new();
    let (tls, _) = ListenerTls::load(&files.listener()).unwrap();
    let first = tls.0.current();
    assert_eq!(tls.reload(), ReloadResult::Unchanged);

    // A renewal writes the certificate before its key. In between, the two do not match, so the
    // listener must keep the old pair and report the problem only once.
    let next = files.authority.issue(&["localhost"]);
    files.write("server.pem", &next.cert);
    assert_eq!([tls.reload(), tls.reload()], [ReloadResult::Rejected, ReloadResult::Unchanged]);
    assert!(Arc::ptr_eq(&tls.0.current(), &first));
    files.write("server.key", &next.key);
    assert_eq!(tls.reload(), ReloadResult::Reloaded);
    let second = tls.0.current();
    assert!(!Arc::ptr_eq(&second, &first));

    // The key is temporarily missing.
    std::fs::remove_file(files.path("server.key")).unwrap();
    assert_eq!([tls.reload(), tls.reload()], [ReloadResult::Rejected, ReloadResult::Unchanged]);
    assert!(Arc::ptr_eq(&tls.0.current(), &second));
    files.write("server.key", &next.key);
    assert_eq!(tls.reload(), ReloadResult::Reloaded);
}

#[test]
fn reloads_client_ca_and_upstream_files() {
    let files = TlsFiles::new();
    files.write_cert("client", &files.authority.issue(&["gateway"]));
    let listener = ListenerTlsOptions { client_ca: Some(files.path("ca.pem")), ..files.listener() };
    let (listener, _) = ListenerTls::load(&listener).unwrap();
    let upstream = UpstreamTlsOptions {
        cert: Some(files.path("client.pem")),
        key: Some(files.path("client.key")),
        ..files.upstream()
    };
    let (upstream, _) = UpstreamTls::load(&upstream).unwrap();
    let tls = Tls { listener: Some(listener.into()), upstream: Some(upstream.into()) };
    assert_eq!(tls.reload(), [ReloadResult::Unchanged, ReloadResult::Unchanged]);
    files.write_cert("client", &files.authority.issue(&["gateway"]));
    assert_eq!(tls.reload(), [ReloadResult::Unchanged, ReloadResult::Reloaded]);
    files.write("ca.pem", TestCa::new("next").pem());
    assert_eq!(tls.reload(), [ReloadResult::Reloaded, ReloadResult::Reloaded]);
}

#[tokio::test(start_paused = true)]
async fn polls_files_for_changes() {
    let files = TlsFiles::new();
    let (listener, _) = ListenerTls::load(&files.listener()).unwrap();
    let listener = Arc::new(listener);
    let first = listener.0.current();
    files.write_cert("server", &files.authority.issue(&["localhost"]));
    let tls = watch::Sender::new(Tls { listener: Some(listener.clone()), upstream: None });
    let renewed = async {
        while Arc::ptr_eq(&listener.0.current(), &first) {
            advance_time(std::time::Duration::from_secs(1)).await;
        }
    };
    tokio::select! {
        () = crate::tls::watch_files(tls.subscribe()) => panic!("file watcher exited"),
        () = renewed => {}
    }
}

#[test]
fn config_reload_updates_running_listener() {
    let files = TlsFiles::new();
    let load = || Some(Arc::new(ListenerTls::load(&files.listener()).unwrap().0));
    let mut running = Tls { listener: load(), upstream: None };
    let listener = running.listener.clone().unwrap();
    let first = listener.0.current();
    files.write_cert("server", &files.authority.issue(&["localhost"]));
    let (upstream, _) = UpstreamTls::load(&files.upstream()).unwrap();
    running.update_from(Tls { listener: load(), upstream: Some(upstream.into()) });
    assert!(!Arc::ptr_eq(&listener.0.current(), &first));
    assert_eq!(running.reload(), [ReloadResult::Unchanged, ReloadResult::Unchanged]);
    assert!(running.upstream.is_some());
    // Disabling TLS on the listener requires a restart.
    running.update_from(Tls::default());
    assert!(running.listener.is_some() && running.upstream.is_none());
}
