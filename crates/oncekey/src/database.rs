//! What oncekey needs from a PostgreSQL library.

use std::ops::{Deref, DerefMut};
use std::pin::Pin;

use tokio::runtime::Handle;

/// A pool of PostgreSQL connections, in which oncekey can run a transaction.
///
/// The feature `sqlx` implements it for the `PgPool` of sqlx 0.9. For another library, implement it on a wrapper
/// around your pool. The book's page "Other database libraries" has tested adapters to copy, for sqlx 0.8, SeaORM,
/// diesel-async and deadpool-postgres.
#[diagnostic::on_unimplemented(
    message = "`{Self}` is not a pool that oncekey knows",
    note = "for sqlx 0.9, enable oncekey's feature `sqlx`",
    note = "for sqlx 0.8 or another library, copy an adapter from the book's page \"Other database libraries\""
)]
pub trait Database: Clone + Send + Sync + 'static {
    /// An open transaction, which owns its connection. Your closure gets a mutable reference to its target.
    ///
    /// **Dropping it must roll back,** or close the connection, even in the middle of a statement. Otherwise the
    /// next user of that connection would write inside a transaction that never commits.
    type Transaction: DerefMut + Send;

    /// The library's error.
    type Error: std::error::Error + Send + Sync + 'static;

    /// Takes a connection from the pool, and runs `BEGIN`.
    ///
    /// It need not be cancel safe. If its caller is cancelled, oncekey finishes it in a task, and drops the result.
    fn begin(&self) -> impl Future<Output = Result<Self::Transaction, Self::Error>> + Send;

    /// Runs `COMMIT`, and returns the connection to the pool.
    fn commit(transaction: Self::Transaction) -> impl Future<Output = Result<(), Self::Error>> + Send;

    /// Runs `ROLLBACK`, and returns the connection to the pool.
    fn rollback(transaction: Self::Transaction) -> impl Future<Output = Result<(), Self::Error>> + Send;

    /// Runs one statement with `params` as `$1`, `$2` and so on, and returns its value, or `None` if it has no row.
    ///
    /// Every parameter is a `bytea`. The statement returns at most one row, with one column, `result`, which is a
    /// `bytea` and never null. `sql` contains no data of a request, so there are only a few different statements.
    fn query(
        transaction: &mut Self::Transaction,
        sql: &str,
        params: &[&[u8]],
    ) -> impl Future<Output = Result<Option<Vec<u8>>, Self::Error>> + Send;

    /// Returns the SQLSTATE of an error that the server reported, such as `40001`. Returns `None` for any other
    /// error, such as a lost connection or a timeout of the pool.
    fn sqlstate(error: &Self::Error) -> Option<String>;
}

/// What a closure writes through. For sqlx, it is `PgConnection`.
pub type Connection<D> = <<D as Database>::Transaction as Deref>::Target;

/// Calls [`Database::begin`] in a way that is cancel safe.
///
/// Some libraries, such as sqlx 0.8, return a connection to the pool with its transaction still open if they are
/// cancelled during `BEGIN`. The call starts in the caller's task, because a pool's hooks may read task-locals.
pub(crate) async fn begin<D: Database>(database: &D) -> Result<D::Transaction, D::Error> {
    let database = database.clone();
    let mut guard = FinishOnDrop(Some(Box::pin(async move { database.begin().await })));
    let result = guard.0.as_mut().expect("it was just set").await;
    guard.0 = None;
    result
}

/// Moves a future to a task of its own if it is dropped unfinished.
struct FinishOnDrop<F: Future + Send + 'static>(Option<Pin<Box<F>>>);

impl<F: Future + Send + 'static> Drop for FinishOnDrop<F> {
    fn drop(&mut self) {
        // A future that has panicked must not be polled again.
        if let Some(future) = self.0.take().filter(|_| !std::thread::panicking())
            && let Ok(runtime) = Handle::try_current()
        {
            runtime.spawn(async { drop(future.await) });
        }
    }
}
