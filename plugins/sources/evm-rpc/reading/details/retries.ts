import { Clock, Effect } from "effect"
import { UNREAD } from "../../../../../core/model/fields.ts"
import type { Unread } from "../../selectors/reads/request.ts"
import { RpcFailure } from "../../rpc/errors.ts"
import type { Draft } from "./draft.ts"

/**
 * About 13 s with the network's backoff. Attempts are counted instead of time, because none gets this far while the
 * nodes are down altogether.
 */
const RETRIES = 6

/** For this long after a dead letter, the network does not wait for the same monitor again. */
const NO_RETRIES_MS = 60_000

const REMEMBERED_BLOCKS = 1024

/** Decides between reading a block again and a dead letter, so that one monitor cannot stop its network. */
export class Retries {
  readonly #attempts = new Map<string, number>()
  readonly #gaveUpAt = new Map<string, number>()

  /** Fails if the batch should be read again. Otherwise marks the events, which become dead letters. */
  readonly settle = Effect.fnUntraced(function* (this: Retries, field: string, unread: ReadonlyMap<Draft, Unread>) {
    const now = yield* Clock.currentTimeMillis
    for (const [{ interest, block, fields }, { isGone, reason }] of unread) {
      if (isGone) {
        fields[UNREAD] =
          `${field}: no node has the state of block ${block.number} any more (${reason}); add an archive node to urls`
        continue
      }
      const problem = `${field}: no node answered for block ${block.number} (${reason})`
      const attempts = this.#attempts.get(block.hash) ?? 0
      if (attempts < RETRIES && now - (this.#gaveUpAt.get(interest.id) ?? -Infinity) > NO_RETRIES_MS) {
        if (this.#attempts.size >= REMEMBERED_BLOCKS) this.#attempts.clear()
        this.#attempts.set(block.hash, attempts + 1)
        return yield* new RpcFailure({ kind: "overload", reason: `monitor ${interest.id}: ${problem}` })
      }
      this.#gaveUpAt.set(interest.id, now)
      fields[UNREAD] = `${problem}; add a node that serves these calls to urls`
    }
  })
}
