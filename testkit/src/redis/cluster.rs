//! A Redis Cluster with three masters and three replicas.

use std::io;

use crate::{block_until, free_address};

use super::{RedisRelease, RedisServer};

const SLOTS: usize = 16384;
const MASTERS: usize = 3;
/// Each master has one replica.
const NODES: usize = 2 * MASTERS;

/// `cluster-node-timeout` during startup and failover, in milliseconds.
const SHORT_NODE_TIMEOUT: u32 = 1000;

/// The timeout at all other times, which avoids spurious failovers on a busy machine.
const LONG_NODE_TIMEOUT: u32 = 60_000;

/// Three masters and their replicas.
#[derive(Debug)]
pub struct RedisCluster {
    /// The initial masters, followed by their replicas in the same order.
    pub nodes: Vec<RedisServer>,
}

impl RedisCluster {
    /// Starts a cluster and blocks until all slots are served and the replicas are in sync. Takes a
    /// few seconds.
    pub fn start(release: RedisRelease, settings: &str) -> io::Result<Self> {
        let settings = format!(
            "cluster-enabled yes\ncluster-config-file nodes.conf\ncluster-node-timeout {SHORT_NODE_TIMEOUT}\n\
             cluster-replica-validity-factor 0\n{settings}"
        );
        // The default bus port is the client port plus 10000, which may be out of range.
        let start = |_| {
            let settings = format!("{settings}\ncluster-port {}", free_address()?.port());
            RedisServer::start_with(release, &settings, &[])
        };
        let cluster = Self { nodes: (0..NODES).map(start).collect::<io::Result<_>>()? };
        let (masters, replicas) = cluster.nodes.split_at(MASTERS);

        // Introduce every node to the first one, and divide the slots evenly among the masters.
        let first_port = masters[0].address().port().to_string();
        let first_bus_port = bus_port(&masters[0])?;
        let slots: Vec<_> = (0..SLOTS).map(|slot| slot.to_string()).collect();
        let mut slot_ranges = slots.chunks(SLOTS.div_ceil(MASTERS));
        for (index, node) in cluster.nodes.iter().enumerate() {
            if index > 0 {
                node.command(&["CLUSTER", "MEET", "127.0.0.1", &first_port, &first_bus_port])?;
            }
            if let Some(range) = slot_ranges.next() {
                let mut args = vec!["CLUSTER", "ADDSLOTS"];
                args.extend(range.iter().map(String::as_str));
                node.command(&args)?;
            }
        }
        block_until("the nodes to meet", || cluster.nodes.iter().all(|node| known_nodes(node) == NODES))?;

        for (index, replica) in replicas.iter().enumerate() {
            let master_id = cluster.id(index)?;
            block_until("a replica", || replica.command(&["CLUSTER", "REPLICATE", &master_id]).is_ok())?;
        }
        cluster.wait_until_healthy()?;
        cluster.set_node_timeout(LONG_NODE_TIMEOUT);
        Ok(cluster)
    }

    /// Sets the timeout on every running node.
    fn set_node_timeout(&self, timeout: u32) {
        for node in &self.nodes {
            let _ = node.command(&["CONFIG", "SET", "cluster-node-timeout", &timeout.to_string()]);
        }
    }

    /// Blocks until all slots are served and the replicas are in sync. All nodes must be running.
    pub fn wait_until_healthy(&self) -> io::Result<()> {
        let is_healthy = |node: &RedisServer| {
            let replication = node.command(&["INFO", "replication"]).unwrap_or_default();
            is_serving(node) && (replication.contains("role:master") || replication.contains("master_link_status:up"))
        };
        block_until("the cluster", || {
            self.nodes.iter().all(is_healthy) && self.nodes.iter().filter(|node| node.is_replica()).count() >= MASTERS
        })
    }

    /// Returns the cluster ID of the node at `index`.
    pub fn id(&self, index: usize) -> io::Result<String> {
        self.nodes[index].command(&["CLUSTER", "MYID"])
    }

    /// Returns the `redis-cluster://` URL.
    pub fn url(&self) -> String {
        let addresses: Vec<_> = self.nodes.iter().take(MASTERS).map(|node| node.address().to_string()).collect();
        format!("redis-cluster://{}", addresses.join(","))
    }

    /// Blocks until a replica replaces the stopped master at `index`.
    pub fn wait_for_failover(&self, index: usize) -> io::Result<()> {
        self.set_node_timeout(SHORT_NODE_TIMEOUT);
        let replica = &self.nodes[(MASTERS + index) % NODES];
        block_until("the failover", || !replica.is_replica() && is_serving(replica))?;
        self.set_node_timeout(LONG_NODE_TIMEOUT);
        Ok(())
    }

    /// Moves a slot and its keys to another master, as `redis-cli --cluster reshard` does. Blocks.
    pub fn move_slot(&self, slot: u16, from: usize, to: usize) -> io::Result<()> {
        let slot = slot.to_string();
        let (source, target) = (&self.nodes[from], &self.nodes[to]);
        let (source_id, target_id) = (self.id(from)?, self.id(to)?);
        target.command(&["CLUSTER", "SETSLOT", &slot, "IMPORTING", &source_id])?;
        source.command(&["CLUSTER", "SETSLOT", &slot, "MIGRATING", &target_id])?;
        loop {
            // Keys are binary and this client handles only text, so migrate them in a script.
            let script = "local keys = redis.call('CLUSTER', 'GETKEYSINSLOT', ARGV[1], '10') \
                          if #keys == 0 then return 0 end \
                          redis.call('MIGRATE', '127.0.0.1', ARGV[2], '', '0', '5000', 'KEYS', unpack(keys)) return #keys";
            let port = target.address().port().to_string();
            if source.command(&["EVAL", script, "0", &slot, &port])? == "0" {
                break;
            }
        }
        for node in [target, source] {
            node.command(&["CLUSTER", "SETSLOT", &slot, "NODE", &target_id])?;
        }
        Ok(())
    }
}

/// Returns the node's cluster bus port.
fn bus_port(node: &RedisServer) -> io::Result<String> {
    let reply = node.command(&["CONFIG", "GET", "cluster-port"])?;
    reply.lines().last().map(str::to_owned).ok_or_else(|| io::ErrorKind::InvalidData.into())
}

fn known_nodes(node: &RedisServer) -> usize {
    let nodes = node.command(&["CLUSTER", "NODES"]).unwrap_or_default();
    nodes.lines().filter(|line| !line.contains("handshake")).count()
}

fn is_serving(node: &RedisServer) -> bool {
    node.command(&["CLUSTER", "INFO"]).is_ok_and(|info| info.contains("cluster_state:ok"))
}
