/* Reads what the runtime has stored about the blocks that differ, and tells how far each match has come. */
import { Array as Arr, Clock, Effect, Stream } from "effect"
import { factsOf, type Match } from "../../../../core/model/for-server.ts"
import { OUTBOX_SINK, recipientOfAction } from "../../../../core/storage/for-server.ts"
import { ask, follow } from "../../client/ask.ts"
import { operation, type ResultOf } from "../../client/operation.ts"
import type { Evidenced } from "./fates.ts"
import type { Setting } from "./setting.ts"

const PROGRESS = operation(
  `query ($network: ID!) { network(id: $network) { state isLate checkpoint { updatedAt cursor { primary } } } }`,
)
const BACKLOGS = operation(`{ sinks { id oldestWaitingAt } }`)
const STORED = operation(`subscription ($network: ID!, $blocks: [BigInt!]!) {
  storedMatches(network: $network, blocks: $blocks) {
    block payload retracted
    deliveries { sink state isSetAside settledAt deadLetter unconfirmed { since } retraction { state settledAt } actions { id action kind state settledAt } }
  }
}`)

/** How far a match has come on its way to the ledger. For a retracted match, this is about its retraction. */
export type Delivery =
  | { readonly state: "none" | "cancelled" | "dead_retraction" | "set_aside" }
  /** `since` is when the action got it, or when the backlog of its sink began. It is null while it lacks confirmations. */
  | { readonly state: "waiting"; readonly since: number | null }
  | { readonly state: "done"; readonly at: number }
  | { readonly state: "dead_letter" | "failed" | "parked"; readonly id: string }

export interface Stored extends Evidenced {
  readonly retracted: boolean
  readonly delivery: Delivery
}

type Item = ResultOf<typeof STORED>["storedMatches"]

const doneAt = (time: string | null): Delivery => ({ state: "done", at: time === null ? 0 : Date.parse(time) })

const atSink = ({ deliveries, retracted }: Item, sink: string, backlogSince: number | null): Delivery => {
  const delivery = deliveries.find((one) => one.sink === sink)
  const progress = retracted ? delivery?.retraction : delivery
  if (progress?.state === "WAITING") return { state: "waiting", since: delivery?.unconfirmed ? null : backlogSince }
  if (progress?.state === "DELIVERED") return doneAt(progress.settledAt)
  if (progress?.state !== "DEAD") return { state: "none" }
  if (retracted) return { state: "dead_retraction" }
  if (!delivery?.deadLetter) return { state: "cancelled" }
  return delivery.isSetAside ? { state: "set_aside" } : { state: "dead_letter", id: delivery.deadLetter }
}

const atAction = (
  item: Item,
  monitor: string,
  { names, actionMonitors }: Setting,
  backlogSince: number | null,
): Delivery => {
  const run = item.deliveries
    .flatMap(({ actions }) => actions ?? [])
    .findLast((one) => names.includes(one.action) && one.kind === (item.retracted ? "RETRACTED" : "MATCH"))
  switch (run?.state) {
    case "WAITING":
    case "RUNNING": {
      const handedOver = atSink(item, OUTBOX_SINK, backlogSince)
      return { state: "waiting", since: handedOver.state === "done" ? handedOver.at : null }
    }
    case "SUCCEEDED":
      return doneAt(run.settledAt)
    case "FAILED":
      return { state: "failed", id: run.id }
    case "PARKED":
      return { state: "parked", id: run.id }
    case "CANCELLED":
      return { state: "cancelled" }
    case undefined: {
      // All actions share that sink, so only the monitor shows whom a delivery to it is for.
      const shared = actionMonitors.has(monitor) ? [OUTBOX_SINK] : []
      const earlier = [...names.map(recipientOfAction), ...shared].map((sink) => atSink(item, sink, backlogSince))
      return earlier.find(({ state }) => ["waiting", "dead_letter", "set_aside"].includes(state)) ?? { state: "none" }
    }
  }
}

/** How long a payment counts as in flight. A stuck delivery, a forgotten pause or a stale file must not pass for ever. */
export const MAX_AGE_MS = 6 * 3_600_000

/** Reads the network's state, and the last block that it has read and delivered. */
export const readProgress = Effect.fnUntraced(function* ({ server, network: id }: Setting) {
  const { network } = yield* ask(server, PROGRESS, { network: id })
  if (network?.checkpoint == null) return { isStuck: true, checkpoint: -1 }
  const { cursor, updatedAt } = network.checkpoint
  const isIdle = (yield* Clock.currentTimeMillis) - Date.parse(updatedAt) >= MAX_AGE_MS
  return { isStuck: network.state === "FAILED" || network.isLate || isIdle, checkpoint: Number(cursor.primary) }
})

export const readStored = Effect.fnUntraced(function* (setting: Setting, all: ReadonlyArray<number | null>) {
  const { server, network, ledger } = setting
  if (all.length === 0) return []
  const { sinks } = yield* ask(server, BACKLOGS, {})
  const oldest = sinks.find(({ id }) => id === (ledger.kind === "sink" ? ledger.name : OUTBOX_SINK))?.oldestWaitingAt
  const backlogSince = oldest ? Date.parse(oldest) : null
  return yield* Stream.fromIterable(Arr.chunksOf(new Set(all.filter((block) => block !== null)), 1000)).pipe(
    Stream.flatMap((blocks) => follow(server, STORED, { network, blocks })),
    Stream.map(({ storedMatches: item }): Stored => {
      const facts = factsOf(JSON.parse(item.payload) as Match)
      return {
        ...facts,
        block: Number(item.block),
        payload: item.payload,
        retracted: item.retracted,
        delivery:
          ledger.kind === "sink"
            ? atSink(item, ledger.name, backlogSince)
            : atAction(item, facts.monitor, setting, backlogSince),
      }
    }),
    Stream.runCollect,
  )
})

const SET_ASIDE = operation(`subscription ($network: ID!) {
  setAsidePayments(network: $network) { paymentId match: matchId monitor block recipient reason state }
}`)

/** The record that a monitor has set a payment aside, with what was decided. */
export type AsideRecord = Omit<ResultOf<typeof SET_ASIDE>["setAsidePayments"], "block"> & { readonly block: number }

/** Reads the records of all blocks, because a reorg may have moved a payment since it was decided. */
export const readSetAside = ({ server, network }: Setting) =>
  follow(server, SET_ASIDE, { network }).pipe(
    Stream.map(({ setAsidePayments: record }): AsideRecord => ({ ...record, block: Number(record.block) })),
    Stream.runCollect,
  )
