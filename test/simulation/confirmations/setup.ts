import { ACTIONS } from "../ledger.ts"
import { BLOCK_MS, FINALITY, type MonitorSetup, type SinkSetup, SINKS, TOKENS } from "../setup.ts"

export type Wait = number | "safe" | "finalized"

/** The network's `journal_depth`. Many forks are deeper, but none is as deep as the wait for `finalized`. */
export const SHORT_JOURNAL = 8

/** How far the tags are behind the head. On the chain of an even seed, forks reach the blocks that were read in ranges. */
export const lagsOf = (seed: number) => ({ safe: 12, finalized: seed % 2 === 0 ? 100 : FINALITY })

/** A tag advances by this many blocks at a time. */
export const EPOCH = 4

const plain = SINKS[0]!

const sinkWith = (id: string, confirmations: Wait, policies: object = {}): SinkSetup => ({
  ...plain,
  id,
  policies: { ...plain.policies, confirmations, ...policies },
  holdsCheckpoint: false,
})

/** The operator changes the wait of this sink, and removes it. */
export const EDITED = sinkWith("edited", 6)

/** The waits that the operator chooses from. */
export const EDITS: ReadonlyArray<Wait> = [0, 0, 1, 6, 18, "safe", "finalized"]

/** This sink also gets a backfill, so its matches are not in the chain's order. */
const BACKFILLED = { ...sinkWith("after-9", 9, { buffer: "DURABLE" }), isOrdered: false }

export const WAITING_SINKS: ReadonlyArray<SinkSetup> = [
  sinkWith("after-3", 3),
  BACKFILLED,
  sinkWith("finalized", "finalized"),
  {
    ...sinkWith("safe", "safe", {
      buffer: "DURABLE",
      aggregate: { windowMs: 100, maxBatch: 8 },
      throttle: { maxDeliveries: 20, windowMs: 200 },
    }),
    splits: true,
  },
  EDITED,
]

/** The wait of the action. */
export const ACTION_WAIT = 5

/** The operator adds this monitor while matches wait, and backfills it from the first block. */
export const ADDED: MonitorSetup = {
  id: "added",
  tokens: [TOKENS.other],
  above: 500,
  gate: null,
  sinks: [BACKFILLED.id],
}

export const WAITING_MONITORS: ReadonlyArray<MonitorSetup> = [
  {
    id: "all",
    tokens: [TOKENS.plain],
    above: null,
    gate: null,
    sinks: [plain.id, ...WAITING_SINKS.map(({ id }) => id)],
  },
  { id: "large", tokens: [TOKENS.plain, TOKENS.other], above: 600, gate: null, sinks: [ACTIONS] },
  {
    id: "burst",
    tokens: [TOKENS.gated],
    above: null,
    gate: { type: "threshold", count: 3, windowMs: 10 * BLOCK_MS, by: "from" },
    sinks: ["after-3", "finalized", ACTIONS],
  },
  ADDED,
]
