import { Clock, Effect } from "effect"
import { HEAD_POLL } from "../../storage/operations/lists.ts"
import type { EngineParts } from "./apply.ts"

/** How many of the newest entries of the lists' log are looked at. */
const RECENT_ENTRIES = 100

/**
 * Waits until the networks' owners have found the heads of the changes of lists and payment monitors so far, so that a block
 * which is mined next counts as mined after them. It does not wait for a network that is paused or has no owner. While a node
 * is down, only the first change waits.
 */
export const untilListHeadsFound = Effect.fnUntraced(
  function* ({ catalog, storage }: EngineParts) {
    const networks = [...catalog.networks.keys()]
    const { seq, headsFound } = catalog.lists
    while (networks.length > 0) {
      const found = headsFound.next
      const deadlines = yield* storage.headDeadlines(networks, seq - RECENT_ENTRIES, seq)
      const now = yield* Clock.currentTimeMillis
      if (deadlines.every((deadline) => now >= deadline)) return
      yield* Effect.timeoutOption(found, HEAD_POLL)
    }
  },
  // The change is stored, so it must not seem to have failed.
  Effect.catchTag("StorageError", ({ message }) => Effect.logDebug(`the heads of changes are not awaited: ${message}`)),
)
