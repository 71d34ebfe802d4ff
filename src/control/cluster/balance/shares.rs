//! Pure. Each node's fair share of the cluster's connections: in proportion to its weight, as far as it has room.

/// A node's share stays below this part of its connection budget, unless the whole cluster is fuller.
const FILL_MAX: f64 = 0.8;

#[derive(Clone, Copy, Debug)]
pub struct Load {
    pub weight: f64,
    pub connections: f64,
    pub connections_max: f64,
    /// Whether clients may be moved to the node. Otherwise its share is at most what it has.
    pub is_target: bool,
}

/// Returns the shares in the order of `loads`. They add up to all connections. Weights must be positive.
pub fn shares(loads: &[Load]) -> Vec<f64> {
    let targets = || loads.iter().filter(|load| load.is_target);
    let budget: f64 = targets().map(|load| load.connections_max).sum();
    let fill = (targets().map(|load| load.connections).sum::<f64>() / budget.max(1.0)).max(FILL_MAX);
    let limit = |load: &Load| if load.is_target { load.connections_max * fill } else { load.connections };

    // What a node has no room for is divided among the later ones, which have more room for their weight.
    let mut by_room: Vec<(usize, &Load)> = loads.iter().enumerate().collect();
    by_room.sort_by(|(_, a), (_, b)| (limit(a) / a.weight).total_cmp(&(limit(b) / b.weight)));
    let mut connections: f64 = loads.iter().map(|load| load.connections).sum();
    let mut weight: f64 = loads.iter().map(|load| load.weight).sum();
    let mut shares = vec![0.0; loads.len()];
    for (index, load) in by_room {
        shares[index] = limit(load).min(connections * load.weight / weight);
        connections -= shares[index];
        weight -= load.weight;
    }
    shares
}

#[cfg(test)]
mod tests {
    use super::*;

    const LOAD: Load = Load { weight: 100.0, connections: 600.0, connections_max: 10_000.0, is_target: true };

    fn rounded(loads: &[Load]) -> Vec<u32> {
        shares(loads).into_iter().map(|share| share.round() as u32).collect()
    }

    #[test]
    fn shares_follow_weight_within_the_budget() {
        let heavy = Load { weight: 400.0, ..LOAD };
        assert_eq!(rounded(&[LOAD, heavy, LOAD]), [300, 1_200, 300]);
        assert_eq!(rounded(&[LOAD, Load { connections_max: 1_000.0, ..heavy }, LOAD]), [500, 800, 500]);
    }

    #[test]
    fn a_nearly_full_cluster_fills_its_nodes_equally() {
        let loads = [Load { connections_max: 600.0, ..LOAD }, Load { connections: 840.0, connections_max: 1_000.0, ..LOAD }];
        assert_eq!(rounded(&loads), [540, 900]);
    }

    #[test]
    fn a_node_that_is_no_target_can_only_lose_connections() {
        let closed = |connections| Load { connections, is_target: false, ..LOAD };
        assert_eq!(rounded(&[closed(30.0), LOAD, LOAD]), [30, 600, 600]);
        assert_eq!(rounded(&[closed(1_500.0), LOAD, LOAD]), [900, 900, 900]);
        assert_eq!(rounded(&[closed(1_500.0), closed(0.0)]), [1_500, 0]);
    }
}
