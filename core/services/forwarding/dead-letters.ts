import { Effect } from "effect"
import { parseDeadLetterId } from "../dead-letter-id.ts"
import { DeadLetters } from "../dead-letters.ts"
import * as operations from "./operations.ts"
import { Owners } from "./owners.ts"
import { QUERY_WAIT_MS } from "./peers.ts"

/** `DeadLetters` for a whole cluster. */
export const forwardDeadLetters = Effect.gen(function* () {
  const local = yield* DeadLetters
  const owners = yield* Owners

  const list = owners.serve(operations.deadLetters, (network, request) => local.list({ ...request, network }))
  const replay = owners.serve(operations.replayDeadLetter, (_, id) => local.replay(id))
  const replayAll = owners.serve(operations.replayDeadLetters, (network, { first, after, ...filter }) =>
    local.replayAll({ ...filter, network }, first, after),
  )
  const discard = owners.serve(operations.discardDeadLetter, (_, id) => local.discard(id))
  const discardAll = owners.serve(operations.discardDeadLetters, (network, filter) =>
    local.discardAll({ ...filter, network }),
  )

  return DeadLetters.of({
    // Without the owner, only `whyNot` can be wrong: it misses the replays in progress.
    list: (request) =>
      list(request.network, request).pipe(
        Effect.timeout(QUERY_WAIT_MS),
        Effect.catchTag(["TimeoutError", "NotOwner", "Conflict"], () => local.list(request)),
      ),
    replay: (id) => {
      const key = parseDeadLetterId(id)
      return key === null ? local.replay(id) : replay(key.network, id)
    },
    replayAll: (filter, first, after = null) => replayAll(filter.network, { ...filter, first, after }),
    discard: (id) => {
      const key = parseDeadLetterId(id)
      return key === null ? local.discard(id) : discard(key.network, id)
    },
    discardAll: (filter) => discardAll(filter.network, filter),
    offerRetractions: owners.serve(operations.offerRetractions, local.offerRetractions),
    endReplays: local.endReplays,
  })
})
