/* Tells whether a node's head is too old to decide anything permanent from it, as while the node syncs. */
import { Clock, Effect } from "effect"
import { formatDuration, HEAD_AGE, makeTrouble } from "../../../core/plugin/index.ts"
import { RpcFailure } from "./errors.ts"

/** The newest block of a node. */
export interface NodeHead {
  readonly number: number
  /** The block's time, in seconds since 1970. */
  readonly timestamp: number | null
  /** The age that a current head never reaches, if the chain's times trail the clock. */
  readonly maxAgeMs?: number | undefined
  /** Whether the node follows a public chain. A time that is not credible needs evidence that it is not made up. */
  readonly isPublic: (isCredible: boolean) => Effect.Effect<boolean>
  /** Whether the node says that it is behind, or null if it does not answer. A yes counts on any chain, but a no proves nothing. */
  readonly saysBehind?: Effect.Effect<boolean | null>
}

/**
 * Says how old a head is, if it is too old or from before the time `notBefore`, or if its node says that it is behind.
 * Otherwise the result is null. A node with a new head is not asked, because some report a sync while they only build an index.
 */
export const stalenessOf = Effect.fnUntraced(function* (head: NodeHead, notBefore = 0) {
  const { number, timestamp, maxAgeMs = HEAD_AGE.oldestMs } = head
  if (timestamp === null) return null
  const ageMs = 1000 * Math.round((yield* Clock.currentTimeMillis) / 1000 - timestamp)
  const isOld = ageMs > maxAgeMs || timestamp * 1000 < notBefore
  const isStale =
    (isOld && (yield* head.isPublic(ageMs <= HEAD_AGE.credibleMs))) ||
    (ageMs > HEAD_AGE.usualMs && head.saysBehind !== undefined && (yield* head.saysBehind))
  if (!isStale) return null
  const age = timestamp === 0 ? "as old as the chain" : `${formatDuration(ageMs, 2)} old`
  return `the node's newest block, ${number}, is ${age}`
})

/** The sentence about an old head for the `limits` of a new network's node, or none. */
export const oldHeadLimits = (head: NodeHead): Effect.Effect<ReadonlyArray<string>> =>
  Effect.map(stalenessOf(head), (staleness) =>
    staleness === null ? [] : [`It is behind the chain: ${staleness}. The network starts when it has caught up.`],
  )

/** Returns the number of a node's head if a network may start there. */
export type StartCheck = (node: string, head: NodeHead) => Effect.Effect<number, RpcFailure>

/**
 * Makes the check that holds up a start with the trouble `head_old`. Once it waits, the head must reach the time at which
 * the wait began: after a start at 12:00, a syncing node's block of 11:55 would still bring five minutes of old payments.
 */
export const makeStartCheck = Effect.map(makeTrouble(), (setTrouble): StartCheck => {
  let notBefore: number | undefined
  const lastSaid = new Map<string, boolean>()
  return Effect.fnUntraced(function* (node, head) {
    // A sync takes days, and one call that fails must not make the node pass for a simulation, or for synced.
    const isPublic = (isCredible: boolean) => head.isPublic(isCredible || notBefore !== undefined)
    const ask = head.saysBehind ?? Effect.succeed(null)
    const saysBehind = Effect.gen(function* () {
      const said = (yield* ask) ?? (yield* ask)
      if (said !== null) lastSaid.set(node, said)
      return lastSaid.get(node) ?? null
    })
    const staleness = yield* stalenessOf({ ...head, isPublic, saysBehind }, notBefore)
    setTrouble(staleness === null ? null : "head_old")
    if (staleness === null) return head.number
    if (head.maxAgeMs === undefined) notBefore ??= (yield* Clock.currentTimeMillis) - HEAD_AGE.usualMs
    const reason = `${node}: ${staleness}; the network starts when it has caught up. If it serves a copy of the chain, set start to a block's number`
    return yield* new RpcFailure({ kind: "missing", reason })
  })
})
