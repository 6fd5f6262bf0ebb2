import { FAULT_KINDS, type FaultKind } from "../../server/devnet/simulated/catalog.ts"
import * as logs from "../../server/devnet/simulated/faults/logs.ts"
import * as sockets from "../../server/devnet/simulated/faults/sockets.ts"
import * as transport from "../../server/devnet/simulated/faults/transport.ts"
import { Random } from "../../server/devnet/simulated/random.ts"
import { hasProviders } from "./seed-kinds.ts"

/*
 * In a seed with several nodes:
 * - All nodes but one have temporary faults. No two have the same fault at once. Any fault can occur except
 *   `altered-logs`, which nothing can detect.
 * - One network in five reads only `finalized` blocks, and its nodes misreport that tag.
 * - One in five has no gates, and its nodes may send no timestamps.
 * - A factory creates contracts to watch, and sometimes a WebSocket announces blocks.
 * - Most networks have `"audit": "receipts"`, and nodes omit logs constantly. Without the audit, they omit logs only where
 *   blooms reveal it.
 * - The operator does not touch sinks or dead letters.
 */

/** The nodes of a simulation in which they fail and return wrong data. */
export interface Lineup {
  readonly nodes: 2 | 3
  /** Whether the audit is on. Without it, nodes omit only logs that blooms reveal. */
  readonly audit: boolean
  readonly socket: boolean
  /** Whether the network reads only finalized blocks. */
  readonly finalized: boolean
  /** Whether some monitors have gates, which need timestamps. */
  readonly gates: boolean
}

export const lineupOf = (seed: number): Lineup | null => {
  if (!hasProviders(seed)) return null
  const random = new Random(seed, "lineup")
  return {
    nodes: random.pick([2, 3, 3]),
    audit: random.chance(0.75),
    socket: random.chance(0.5),
    finalized: random.chance(0.2),
    gates: random.chance(0.8),
  }
}

export const nameOf = ({ make }: FaultKind): string => make(new Random(0, "names")).name

/** Other parameters than the catalog's. Faults that wait in real time are shortened. */
const ADAPTED: Readonly<Record<string, FaultKind["make"]>> = {
  slow: (random) => transport.slow(random.between(2, 10)),
  "socket-late": (random) => sockets.lateSockets(random.between(5, 50)),
  "omits-logs": (random) => logs.omitsLogs(random.between(0, 1_000_000), 0.2 + 0.5 * random.next()),
}

/** How often a fault is drawn, relative to others. One that needs a certain lineup is more frequent there. */
const weightOf = (kind: FaultKind, { audit, finalized, gates }: Lineup): number => {
  switch (nameOf(kind)) {
    // Blooms do not reveal all that these omit.
    case "omits-logs":
      return audit ? 20 : 0
    case "hidden-state-syncs":
    case "hides-once":
      return audit ? 4 : 0
    case "empty-logs":
    case "zero-blooms":
      return audit ? 1 : 0
    case "no-timestamps":
      return gates ? 0 : 20
    case "unknown-tags":
    case "omits-tags":
    case "tags-go-down":
      return finalized ? 10 : 0
    // It hides only pending transactions.
    case "private-mempool":
      return 1
    default:
      return kind.isFound ? 1 : 0
  }
}

/**
 * The faults that a lineup draws from, each repeated by its weight.
 *
 * @param watched wraps a fault to record its effects
 */
export const kindsOf = (lineup: Lineup, watched: (kind: FaultKind) => FaultKind): ReadonlyArray<FaultKind> =>
  FAULT_KINDS.flatMap((kind) =>
    Array<FaultKind>(weightOf(kind, lineup)).fill(watched({ ...kind, make: ADAPTED[nameOf(kind)] ?? kind.make })),
  )
