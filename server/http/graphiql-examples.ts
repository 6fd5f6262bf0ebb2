const OVERVIEW = `# The current state. Press the run button or
# Ctrl-Enter. The next tabs follow matches,
# and add a network, a sink and a monitor.
query Overview {
  faults { severity resource text remedy }
  networks {
    id
    state
    error
    warning
    checkpoint { cursor { primary } updatedAt }
    head { primary }
    lag
    monitors {
      id
      error
      warning
      predicate
      sinks { id module }
    }
  }
  matches(last: 5) {
    nodes {
      id
      time
      message { title text }
      deliveries { sink state reason }
    }
  }
}
`

const ADD_NETWORK = `# Adds a network that reads the demo's chain.
# For another chain, give its id and your node.
# Ctrl-Space lists the keys that fit anywhere.
mutation AddNetwork {
  putNetwork(
    input: {
      id: "example"
      plugin: {
        evm_rpc: {
          chain_id: 31337
          urls: ["env:BLOCKWATCHER_DEVNET_URL"]
          # Right for alarms. Deposits need more.
          confirmations: 0
        }
      }
    }
  ) {
    id
    state
    error
  }
}
`

const ADD_SINK = `# Adds a sink that writes to the server's log.
# Replace log by webhook, slack or your plugin.
mutation AddSink {
  putSink(
    input: {
      id: "example"
      plugin: { log: { format: message } }
    }
  ) {
    id
    state
    error
  }
}
`

const ADD_MONITOR = `# Adds a monitor for that network and sink.
# With validateOnly: true it is only checked.
mutation AddMonitor {
  putMonitor(
    input: {
      id: "example"
      network: "example"
      title: "Any transfer"
      severity: INFO
      select: {
        evm_rpc: {
          event: {
            event: "event Transfer(address indexed from, address indexed to, uint256 value)"
            include: [token]
          }
        }
      }
      predicate: "args.value > 0"
      sinks: ["example"]
    }
  ) {
    id
    warning
  }
}
`

const CHANGE_KEY = `# An update changes only the keys that you give,
# and null resets one. A put replaces them all.
mutation ChangeKey {
  updateMonitor(
    input: {
      id: "example"
      predicate: "args.value > 1000 * 1000000"
    }
  ) {
    id
    predicate
    severity
    sinks { id }
  }
}
`

const MATCHES = `# Each match as it is found. To resume a
# stream, pass the last position: (after: "...").
subscription Matches {
  matches {
    match {
      message { text title severity }
      id
      monitor
      event
    }
    position
  }
}
`

const RETRACTIONS = `# Each match that is retracted because a
# reorg orphaned its block. The tab
# Feed has both kinds, in order.
subscription Retractions {
  retractions {
    position
    monitor
    matchId
    message { title text }
    cursor { primary }
  }
}
`

const FEED = `# Matches and their retractions, in order.
# Use this one to keep your own state. To
# resume, pass the last position as "after".
subscription Feed {
  feed(checkpoints: false) {
    __typename
    position
    ... on MatchEmitted {
      match { id monitor message { text } }
    }
    ... on MatchRetracted {
      matchId
      monitor
    }
  }
}
`

const CHECKPOINTS = `# How far each network has been read and
# delivered, now and after each advance.
subscription Checkpoints {
  checkpoints {
    network
    cursor { primary }
    updatedAt
  }
}
`

/**
 * Makes dead letters and replays them. Its network comes first and needs the demo's variable, so that any other server
 * refuses the step before anything is stored. The confirmations keep the demo's reorgs from retracting a dead
 * letter, which could then not be replayed.
 */
const THROTTLE = `# In the demo, a throttle makes dead letters,
# and you replay them. Press the run button,
# and choose each of the four steps in turn.
# Wait ten seconds after the first.

# 1. Sends every transfer to a sink that takes
# one an hour. The others become dead letters.
mutation Throttle {
  putNetwork(
    input: {
      id: "throttle-demo"
      plugin: {
        evm_rpc: {
          chain_id: 31337
          urls: ["env:BLOCKWATCHER_DEVNET_URL"]
          confirmations: 5
          poll_interval_ms: 500
        }
      }
    }
  ) { id }
  putSink(
    input: {
      id: "throttle-demo"
      plugin: { log: { format: json } }
      throttle: {
        maxDeliveries: 1
        windowMs: 3600000
      }
      # With DURABLE, the others would wait.
      buffer: MEMORY
    }
  ) { id }
  putMonitor(
    input: {
      id: "throttle-demo"
      network: "throttle-demo"
      title: "Any transfer"
      severity: INFO
      select: {
        evm_rpc: {
          event: {
            event: "event Transfer(address indexed from, address indexed to, uint256 value)"
            include: [token]
          }
        }
      }
      sinks: ["throttle-demo"]
    }
  ) { id }
}

# 2. Lists the first dead letters.
# The console's overview shows their fault too.
query DeadLetters {
  deadLetters(sink: "throttle-demo", first: 3) {
    totalCount
    nodes { matchId reason }
  }
  faults { resource text remedy }
}

# 3. Removes the cause, stops the monitor, and
# replays the dead letters. The demo's terminal
# prints each of them, and the fault ends.
mutation Replay {
  updateSink(
    input: { id: "throttle-demo", throttle: null }
  ) { id }
  updateMonitor(
    input: { id: "throttle-demo", enabled: false }
  ) { enabled }
  replayDeadLetters(
    sink: "throttle-demo"
    first: 10000
  ) { delivered failed skipped }
}

# 4. Removes what the first step added.
mutation CleanUp {
  deleteMonitor(id: "throttle-demo", discard: true)
  deleteSink(id: "throttle-demo", discard: true)
  deleteNetwork(id: "throttle-demo")
}
`

/** The operations in GraphiQL's tabs. More would not fit into a window of 1,280 pixels. */
export const EXAMPLES: ReadonlyArray<string> = [
  OVERVIEW,
  MATCHES,
  RETRACTIONS,
  FEED,
  CHECKPOINTS,
  ADD_NETWORK,
  ADD_SINK,
  ADD_MONITOR,
  CHANGE_KEY,
  THROTTLE,
]
