/*
 * Each run of the demo has a new chain, but a database in a file has read the last run's. A network cannot leave that
 * by itself, because a node with a new, shorter chain looks like one that is syncing. So the demo rewinds it, which
 * retracts the old chain's matches.
 */
import { Effect } from "effect"
import { Resources } from "../../../../core/index.ts"
import { endOf } from "../../../../core/model/for-server.ts"
import { DEVNET_URLS } from "../../../environment/values.ts"

const MOVE_START = { moveStart: true }

/**
 * Finds the networks that have read an earlier run's chain, and so must be called before they start. Returns the
 * effect that rewinds them once they have.
 *
 * @param lastOfPast the last block of the chain's made-up past. It is the same in every run, and networks start after it.
 */
export const prepareRewinds = Effect.fnUntraced(function* (lastOfPast: number) {
  const resources = yield* Resources
  const rewinds = (yield* resources.networks)
    .filter(({ config }) => JSON.stringify(config).includes(`env:${DEVNET_URLS[0]}`))
    .map(({ id, config: { start } }) => {
      const kept = typeof start === "number" ? Math.max(0, Math.min(start - 1, lastOfPast)) : lastOfPast
      return { id, to: endOf(kept) }
    })
  // A preview is refused unless the network has read that far.
  const due = yield* Effect.filter(rewinds, ({ id, to }) =>
    Effect.isSuccess(resources.previewRewind(id, to, MOVE_START)),
  )
  const rewind = ({ id, to }: (typeof due)[number]) =>
    Effect.matchEffect(resources.rewindNetwork(id, to, MOVE_START), {
      onSuccess: () => Effect.logInfo(`devnet: the chain is new, so the network ${id} retracts the old one's matches`),
      onFailure: ({ message }) =>
        Effect.logWarning(`devnet: the network ${id} could not leave the old chain: ${message}`),
    })
  return Effect.forEach(due, rewind, { discard: true })
})
