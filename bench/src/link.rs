//! A TCP relay that makes a server seem to be on another machine.
//!
//! It uses threads, because Tokio's timers have a resolution of one millisecond.

use std::io::{self, Read as _, Write as _};
use std::net::{Shutdown, SocketAddr, TcpListener, TcpStream};
use std::sync::mpsc::sync_channel;
use std::thread;
use std::time::Duration;

use tokio::time::Instant;

/// The most pieces of data that can be on their way to one client.
const MAX_IN_FLIGHT: usize = 1024;

/// Starts a relay to `server` that adds `delay` to each round trip, and returns its address. It runs until the process
/// exits.
pub(crate) fn start(server: SocketAddr, delay: Duration) -> io::Result<SocketAddr> {
    let listener = TcpListener::bind("127.0.0.1:0")?;
    let address = listener.local_addr()?;
    thread::spawn(move || {
        for client in listener.incoming().map_while(Result::ok) {
            thread::spawn(move || relay(&client, &TcpStream::connect(server)?, delay));
        }
    });
    Ok(address)
}

fn relay(mut client: &TcpStream, mut server: &TcpStream, delay: Duration) -> io::Result<()> {
    client.set_nodelay(true)?;
    server.set_nodelay(true)?;
    thread::scope(|scope| {
        scope.spawn(move || {
            _ = io::copy(&mut client, &mut server);
            server.shutdown(Shutdown::Both)
        });
        copy_with_delay(server, client, delay);
        client.shutdown(Shutdown::Both)
    })
}

/// Writes each piece of data `delay` after its arrival, until either side closes.
///
/// One thread keeps reading while the other waits. Otherwise the delays of pipelined messages would add up.
fn copy_with_delay(mut from: &TcpStream, mut to: &TcpStream, delay: Duration) {
    let (sender, in_flight) = sync_channel::<(Instant, Vec<u8>)>(MAX_IN_FLIGHT);
    thread::scope(|scope| {
        scope.spawn(move || {
            let mut buffer = [0; 16 * 1024];
            while let Ok(length @ 1..) = from.read(&mut buffer) {
                if sender.send((Instant::now(), buffer[..length].to_vec())).is_err() {
                    break;
                }
            }
        });
        for (arrival, piece) in in_flight {
            thread::sleep(delay.saturating_sub(arrival.elapsed()));
            if to.write_all(&piece).is_err() {
                break;
            }
        }
    });
}
