import { tokenTransfers } from "../rules/events.ts"
import { folded } from "../rules/expected.ts"
import type { RuleMonitor } from "../rules/monitors.ts"
import { BLOCK_MS, CHANGING_SINK, type MonitorSetup, type SinkSetup, TOKENS, transfersOf } from "../setup.ts"

/** An alert whose silence has ended arrives behind later matches, and behind the checkpoint. */
const routed = (id: string, buffer: string): SinkSetup => ({
  ...CHANGING_SINK,
  id,
  policies: { ...CHANGING_SINK.policies, buffer },
  isOrdered: false,
  holdsCheckpoint: false,
})

/** The real `pagerduty` plugin. */
export const PAGER = "pager"

export const DESTINATIONS: ReadonlyArray<string> = [PAGER, "chat"]

export const ROUTED_SINKS = [routed(PAGER, "DURABLE"), routed("chat", "MEMORY"), routed("hook", "MEMORY")]

/** Only what decides their sinks is edited, which changes none of their matches. */
export const ROUTED_PLAIN: ReadonlyArray<MonitorSetup> = [
  { id: "routed-large", tokens: [TOKENS.other], above: 600, gate: null, sinks: [] },
  {
    id: "routed-burst",
    tokens: [TOKENS.plain],
    above: 700,
    gate: { type: "threshold", count: 2, windowMs: 10 * BLOCK_MS, by: null },
    sinks: [],
  },
]

const edge = (id: string, token: number, above: number): RuleMonitor => ({
  id,
  selector: transfersOf(token),
  predicate: `args.value > ${above}`,
  gate: { type: "edge", by: "args.from" },
  expected(chain) {
    const seen = tokenTransfers(chain, token).map((it) => ({ ...it, key: it.from, holds: it.value > above }))
    return folded(chain, this.gate!, seen)
  },
})

/** It is also disabled and deleted, so only the feed says which matches it has. */
export const FLEETING = edge("routed-fleeting", TOKENS.other, 300)

export const ROUTED_ALERTS: ReadonlyArray<RuleMonitor> = [
  edge("routed-edge", TOKENS.gated, 200),
  {
    id: "routed-absence",
    selector: transfersOf(TOKENS.plain),
    gate: { type: "absence", window: "36s", by: "args.to", opens: "args.value > 700" },
    expected(chain) {
      const all = tokenTransfers(chain, TOKENS.plain)
      const seen = all.map((it) => ({ ...it, key: it.to, holds: true, opens: it.value > 700 }))
      return folded(chain, this.gate!, seen)
    },
  },
  FLEETING,
]

export const ROUTED_MONITORS: ReadonlyArray<string> = [...ROUTED_PLAIN, ...ROUTED_ALERTS].map(({ id }) => id)
