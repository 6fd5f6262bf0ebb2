import { ACTIONS } from "../ledger.ts"
import { CHANGING_SINK, type MonitorSetup, type SinkSetup, TOKENS } from "../setup.ts"

/** A repair delivers behind later matches, and behind the checkpoint. */
const repaired = (id: string, policies: SinkSetup["policies"]): SinkSetup => ({
  ...CHANGING_SINK,
  id,
  policies: { ...CHANGING_SINK.policies, ...policies },
  isOrdered: false,
  holdsCheckpoint: false,
})

/** Its receiver is examples/webhook-ledger/ledger.js. */
export const GUIDE = "guide"

/** Its receiver takes each delivery id for a payment, so it notices a match that is sent twice. */
export const BOOKS = "books"

export const REPAIRED_SINKS: ReadonlyArray<SinkSetup> = [
  { ...repaired(GUIDE, { buffer: "DURABLE", aggregate: { windowMs: 100, maxBatch: 4 } }), splits: true },
  repaired(BOOKS, {}),
]

/** The monitor as it should be. Only a route leads to its sinks. */
export const DEPOSITS: MonitorSetup = {
  id: "deposits",
  tokens: [TOKENS.plain, TOKENS.other],
  above: 500,
  gate: null,
  sinks: [GUIDE, BOOKS, ACTIONS],
}

export const ROUTE = { id: "ledgers", match: { monitors: [DEPOSITS.id] }, sinks: DEPOSITS.sinks }

export const SHORT_FEED = { feedRetention: 20 }
