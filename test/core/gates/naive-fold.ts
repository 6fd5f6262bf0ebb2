import { windowOf } from "../../../core/model/gate.ts"
import type { Gate } from "../../../core/model/policy.ts"

/** An event on which the monitor could be evaluated, with the values of its expressions. */
export interface FoldEvent {
  readonly key: string
  readonly holds: boolean
  readonly resolves?: boolean
  readonly opens?: boolean
  readonly amount?: bigint
}

export interface FoldBlock<E> {
  readonly number: number
  /** In ms. */
  readonly time: number
  readonly events: ReadonlyArray<E>
}

export interface FoldMatch<E> {
  readonly block: number
  /** Null for a firing absence, which is at the end of its block. */
  readonly event: E | null
  readonly key: string
  readonly status?: "firing" | "resolved"
  /** In ms. */
  readonly since?: number
  readonly sum?: bigint
  readonly count?: number
}

const foldSum = <E extends FoldEvent>(above: bigint, window: number, blocks: ReadonlyArray<FoldBlock<E>>) => {
  const matches: Array<FoldMatch<E>> = []
  const held = new Map<string, Array<{ time: number; amount: bigint }>>()
  for (const { number, time, events } of blocks) {
    for (const event of events.filter(({ holds }) => holds)) {
      const { key, amount = 0n } = event
      const hits = [...(held.get(key) ?? []), { time, amount }].filter((hit) => time - hit.time <= window)
      const sum = hits.reduce((total, hit) => total + hit.amount, 0n)
      if (sum > above) matches.push({ block: number, event, key, sum, count: hits.length })
      held.set(key, sum > above ? [] : hits)
    }
  }
  return matches
}

/**
 * The matches of an `edge`, `absence` or `sum` gate on a chain, computed block by block in memory.
 *
 * @param clocks for `absence`: the keys that are expected from the start, with the time of `effectiveFrom`
 */
export const naiveFold = <E extends FoldEvent>(
  gate: Gate,
  blocks: ReadonlyArray<FoldBlock<E>>,
  clocks: ReadonlyMap<string, number> = new Map(),
): ReadonlyArray<FoldMatch<E>> => {
  if (gate.type === "sum") return foldSum(BigInt(gate.above), windowOf(gate), blocks)
  const matches: Array<FoldMatch<E>> = []
  const started = new Map(clocks)
  const firing = new Map<string, number>()
  for (const { number: block, time, events } of blocks) {
    const fire = (key: string, event: E | null, since: number) => {
      if (firing.has(key)) return
      firing.set(key, since)
      matches.push({ block, event, key, status: "firing", since })
    }
    for (const event of events) {
      const { key, holds, resolves = true, opens = false } = event
      const since = firing.get(key)
      const isResolving = gate.type === "edge" ? !holds && resolves : holds && !opens
      if (isResolving && firing.delete(key)) matches.push({ block, event, key, status: "resolved", since: since! })
      if (gate.type === "edge") {
        if (holds) fire(key, event, time)
      } else if (opens) started.set(key, started.get(key) ?? time)
      else if (holds && "opens" in gate) started.delete(key)
      else if (holds) started.set(key, time)
    }
    for (const [key, since] of started) if (time > since + windowOf(gate)) fire(key, null, since)
  }
  return matches
}
