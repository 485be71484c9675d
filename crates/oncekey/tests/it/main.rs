//! Tests for opening stores and using transactional mode through the facade.

#![cfg_attr(
    all(any(feature = "postgres", feature = "sqlite"), feature = "tower"),
    expect(clippy::unwrap_used, reason = "test helpers may panic")
)]

#[cfg(all(feature = "postgres", feature = "tower"))]
mod postgres;
#[cfg(all(feature = "sqlite", feature = "tower"))]
mod transactions;

#[cfg(feature = "sqlite")]
mod sqlite {
    use std::sync::Arc;
    use std::time::Duration;

    use oncekey::{Engine, Job, JobOutcome, Settings, StoreError, SystemClock};

    #[tokio::test]
    async fn open_creates_database_and_preserves_records() {
        let dir = tempfile::tempdir().unwrap();
        for replayed in [false, true] {
            let store = oncekey::sqlite::open(dir.path().join("oncekey.db")).unwrap();
            let engine = Engine::start(store, Arc::new(SystemClock), Settings::default()).await.unwrap();
            let job = Job::new("job", "acc-1", "k").unwrap();
            let outcome = engine.once(job, |_| async { Ok::<_, std::io::Error>("done") }).await;
            assert_eq!(outcome, JobOutcome::Done { result: Some("done".into()), replayed });
            assert_eq!(engine.shutdown(Duration::ZERO).await, 0);
        }
    }

    #[test]
    fn open_rejects_non_database_file() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("letter.txt");
        std::fs::write(&path, "Dear database, ".repeat(100)).unwrap();
        assert!(matches!(
            oncekey::sqlite::open(path).err(),
            Some(StoreError::Misconfigured(_) | StoreError::Corrupt(_))
        ));
    }
}
