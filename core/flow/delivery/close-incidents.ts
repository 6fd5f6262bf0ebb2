/*
 * Closes the incidents that a gate's `incident` keeps open at a pager. Any server may store an acknowledgement, so the
 * network's owner asks the database. An open incident is a lasting receipt, and its matches say whether it still waits.
 */
import { type Clock, Effect } from "effect"
import { INCIDENT_PREFIX, primaryOfIncident } from "../../model/incident.ts"
import type { DeliveryError } from "../../plugin/contract/error.ts"
import { type Attention, needsAcknowledgement } from "../../storage/operations/acknowledgements.ts"
import type { Receipt } from "../../storage/storage.ts"
import type { NetworkFault } from "../ownership/owned-network.ts"
import type { SinkRuntime } from "../sinks/sink-handle.ts"
import { attemptOnce } from "./attempts.ts"
import type { SenderContext } from "./attempt-batch.ts"
import type { SinkCalls } from "./sink-calls.ts"

/** Incidents per read, which keeps it to a few ms. */
const PAGE = 200

const isDealtWith = ({ acknowledgement, isRetracted }: Attention): boolean => acknowledgement !== null || isRetracted

/**
 * Closes the sink's incidents whose matches no longer wait for a person. Returns null on success, or a failure after
 * which it must be called again.
 */
export type CloseIncidents = (runtime: SinkRuntime) => Effect.Effect<DeliveryError | null, NetworkFault>

export const makeCloseIncidents = (
  { owned, receipts }: SenderContext,
  calls: SinkCalls,
  clock: Clock.Clock,
): CloseIncidents => {
  const { network, storage, lease } = owned
  const { sink } = receipts
  /** For each open incident, the row of a match that it was last seen to wait for. Only that one is read again. */
  let waiting = new Map<string, number>()
  /** The version of the receipts at which none was open. Only this sender opens any, so an idle pager costs no read. */
  let idleAt: number | null = null

  const matchesOf = (key: string) => storage.attentionOfIncident(network, primaryOfIncident(key), key)

  const forget = ({ receivers = [] }: SinkRuntime, key: string) => storage.forgetIncident(network, sink, key, receivers)

  /**
   * Closes one incident, unless a match that needs acknowledgement has joined it meanwhile, whose row it then returns.
   * Call it in the sink's turn, so that no further match of the incident is delivered between the read and the call.
   */
  const close = Effect.fnUntraced(function* (runtime: SinkRuntime, { key, value }: Receipt) {
    const { sink: plugin, metrics } = runtime
    const late = (yield* matchesOf(key)).find(needsAcknowledgement)
    if (late !== undefined) return late.pk
    yield* lease.untilCovers(plugin.timeoutMs)
    const start = clock.currentTimeMillisUnsafe()
    const call = () =>
      Effect.onExit(plugin.closeIncident!(key, JSON.parse(value!)), (exit) =>
        Effect.sync(() => metrics.record(exit, clock.currentTimeMillisUnsafe() - start)),
      )
    const failure = yield* attemptOnce(call, plugin.timeoutMs)
    if (failure === null) yield* forget(runtime, key)
    return failure
  })

  return Effect.fnUntraced(function* (runtime) {
    const { version, areStored } = receipts
    if (version === idleAt) return null
    const stillWaiting = new Map<string, number>()
    let refusal: DeliveryError | null = null
    for (let after: string | undefined = INCIDENT_PREFIX; after !== undefined;) {
      const now = clock.currentTimeMillisUnsafe()
      const page: ReadonlyArray<Receipt> = yield* storage.lastingReceipts(network, sink, { after, limit: PAGE, now })
      if (page.length === 0) break
      const known = yield* storage.attentionOf(page.flatMap(({ key }) => waiting.get(key) ?? []))
      const unchanged = new Set(known.filter(needsAcknowledgement).map(({ pk }) => pk))
      for (const incident of page) {
        const { key } = incident
        const last = waiting.get(key) ?? -1
        const matches = unchanged.has(last) ? [] : yield* matchesOf(key)
        const pk = unchanged.has(last) ? last : matches.find(needsAcknowledgement)?.pk
        if (pk !== undefined) stillWaiting.set(key, pk)
        else if (matches.some(isDealtWith)) {
          const result = yield* calls.inTurn(runtime, close(runtime, incident))
          if (typeof result === "number") stillWaiting.set(key, result)
          else if (result?._tag === "Transient" || result?._tag === "RateLimited") return result
          else refusal ??= result
        } else {
          // Nobody has acknowledged this page, and its matches are pruned, so it is left to a person at the pager.
          yield* forget(runtime, key)
        }
      }
      after = page[PAGE - 1]?.key
    }
    waiting = stillWaiting
    if (areStored && waiting.size === 0 && refusal === null) idleAt = version
    return refusal
  })
}
