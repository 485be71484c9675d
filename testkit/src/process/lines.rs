//! Line-by-line capture of a process's output.

use std::io;

use tokio::io::{AsyncBufReadExt, AsyncRead, BufReader};
use tokio::sync::watch;
use tokio::task::JoinSet;

use crate::TEST_TIMEOUT;

/// Limits how much of one stream appears in a failure report.
const MAX_ECHOED_LINES: usize = 500;

/// The complete lines of one output stream, without line endings.
#[derive(Debug)]
pub struct Lines(watch::Receiver<Vec<String>>);

impl Lines {
    /// Reads a stream until EOF, in a task of `readers`.
    ///
    /// Under nextest, lines are also copied to the test's output after `label`, so that a failure
    /// or a timeout shows the program's log.
    pub(super) fn capture(
        stream: impl AsyncRead + Send + Unpin + 'static,
        label: String,
        readers: &mut JoinSet<()>,
    ) -> Self {
        let (sender, receiver) = watch::channel(Vec::new());
        let echo = crate::tier::captures_output();
        readers.spawn(async move {
            let mut stream = BufReader::new(stream);
            let mut line = Vec::new();
            while stream.read_until(b'\n', &mut line).await.is_ok_and(|read| read > 0) {
                let text = String::from_utf8_lossy(&line).trim_end().to_owned();
                match sender.borrow().len() {
                    ..MAX_ECHOED_LINES if echo => eprintln!("[{label}] {text}"),
                    MAX_ECHOED_LINES if echo => eprintln!("[{label}] (further output omitted)"),
                    _ => {}
                }
                sender.send_modify(|lines| lines.push(text));
                line.clear();
            }
        });
        Self(receiver)
    }

    /// Returns the lines captured so far.
    pub fn all(&self) -> Vec<String> {
        self.0.borrow().clone()
    }

    /// Waits for EOF and returns all lines. A process can exit before its last output has been read.
    pub async fn wait_for_eof(&self) -> Vec<String> {
        let mut receiver = self.0.clone();
        // The predicate never matches, so this waits until the reader task exits.
        let _ = tokio::time::timeout(TEST_TIMEOUT, receiver.wait_for(|_| false)).await;
        self.all()
    }

    /// Returns the first line that contains `text`, waiting for it if necessary. Fails at EOF or
    /// after [`TEST_TIMEOUT`]. The error includes all output.
    pub async fn wait_for(&self, text: &str) -> io::Result<String> {
        let mut receiver = self.0.clone();
        let contains_text = |lines: &Vec<String>| lines.iter().any(|line| line.contains(text));
        let waited = tokio::time::timeout(TEST_TIMEOUT, receiver.wait_for(contains_text)).await;
        let found = self.0.borrow().iter().find(|line| line.contains(text)).cloned();
        found.ok_or_else(|| {
            let reason = if waited.is_err() { "not written in time" } else { "not written before EOF" };
            io::Error::other(format!("`{text}` was {reason}; the lines were:\n{}", self.all().join("\n")))
        })
    }
}
