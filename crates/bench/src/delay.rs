//! A TCP proxy that adds round-trip time without limiting throughput, like a longer network path.
//!
//! It uses threads, because Tokio's timers have a resolution of one millisecond.

use std::io::{self, Read, Write};
use std::net::{Ipv4Addr, Shutdown, SocketAddr, TcpListener, TcpStream};
use std::sync::mpsc;
use std::thread;
use std::time::Duration;

use tokio::time::Instant;

use crate::Result;

const CHUNK_SIZE: usize = 64 * 1024;
const MAX_DELAYED_CHUNKS: usize = 1024;

/// Starts a proxy that delays everything that `server` sends, and returns the proxy's address. The
/// proxy listens until the process exits.
pub(crate) fn start(server: SocketAddr, delay: Duration) -> Result<SocketAddr> {
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?;
    let address = listener.local_addr()?;
    thread::spawn(move || {
        for client in listener.incoming().map_while(io::Result::ok) {
            // An error closes the connection, which the target then reports.
            thread::spawn(move || relay(&client, &TcpStream::connect(server)?, delay));
        }
    });
    Ok(address)
}

fn relay(mut client: &TcpStream, mut server: &TcpStream, delay: Duration) -> io::Result<()> {
    client.set_nodelay(true)?;
    server.set_nodelay(true)?;
    let (sender, delayed) = mpsc::sync_channel(MAX_DELAYED_CHUNKS);
    thread::scope(|scope| {
        scope.spawn(move || {
            read_chunks(client, |chunk| server.write_all(chunk).is_ok());
            server.shutdown(Shutdown::Both)
        });
        scope.spawn(move || read_chunks(server, |chunk| sender.send((Instant::now(), chunk.to_vec())).is_ok()));
        for (received_at, chunk) in delayed {
            thread::sleep(delay.saturating_sub(received_at.elapsed()));
            client.write_all(&chunk)?;
        }
        client.shutdown(Shutdown::Both)
    })
}

/// Passes data to `consume` until the stream ends or `consume` returns false.
fn read_chunks(mut stream: &TcpStream, mut consume: impl FnMut(&[u8]) -> bool) {
    let mut buffer = vec![0; CHUNK_SIZE];
    while let Ok(length @ 1..) = stream.read(&mut buffer)
        && consume(&buffer[..length])
    {}
}

/// Measures the round-trip time that a proxy with this delay really adds, using an echo server.
pub(crate) fn measure_added_time(delay: Duration) -> Result<Duration> {
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?;
    let echo = listener.local_addr()?;
    thread::spawn(move || {
        for stream in listener.incoming().take(2).map_while(io::Result::ok) {
            read_chunks(&stream, |chunk| (&stream).write_all(chunk).is_ok());
        }
    });
    let direct = median_round_trip(echo)?;
    Ok(median_round_trip(start(echo, delay)?)?.saturating_sub(direct))
}

fn median_round_trip(address: SocketAddr) -> Result<Duration> {
    let mut stream = TcpStream::connect(address)?;
    let mut times = Vec::new();
    for _ in 0..200 {
        let start = Instant::now();
        stream.write_all(&[0])?;
        stream.read_exact(&mut [0])?;
        times.push(start.elapsed());
    }
    times.sort();
    Ok(times[times.len() / 2])
}
