/* The engine's part in the hold: it stops and starts the networks, and decides when a database is no longer new. */
import { Clock, Effect } from "effect"
import { hasLedger } from "../../definitions/warnings/ledgers.ts"
import { isAfter } from "../../model/cursor.ts"
import { isNewDatabase } from "../../model/hold/record.ts"
import type { EngineParts } from "./apply.ts"

/** How long a database stays new within its first run, because an operator may add the ledger through the API. */
const NEW_MS = 86_400_000

/** Refreshes the networks whenever the stored hold changes in a way that can stop or start one. It never ends. */
export const followHold = Effect.fnUntraced(function* ({ holds, supervisors }: EngineParts) {
  const summarise = () => {
    const { records, heldNetworks } = holds.stored()
    return JSON.stringify([records.flatMap(({ cause, holdsNetworks }) => (holdsNetworks ? cause : [])), heldNetworks])
  }
  while (true) {
    const before = summarise()
    yield* supervisors.refresh(supervisors.networks())
    while (summarise() === before) yield* holds.changed.next
  }
})

/**
 * Deletes the record of a new database once a network has read with it, unless one with a ledger has yet to begin. So a
 * ledger that is added to a server in use does not stop its network.
 */
export const forgetNewDatabase = Effect.fnUntraced(function* (
  parts: EngineParts,
  { isStart }: { readonly isStart: boolean },
) {
  const { storage, catalog, holds } = parts
  const { records, heldNetworks } = holds.stored()
  const record = records.find(isNewDatabase)
  if (record === undefined || heldNetworks.length > 0) return
  if (!isStart && (yield* Clock.currentTimeMillis) - record.beganAt < NEW_MS) return
  let isInUse = false
  for (const network of catalog.networks.keys()) {
    const { start = null, committed = null } = (yield* storage.pipeline(network)) ?? {}
    const hasRead = start !== null && committed !== null && isAfter(committed, start)
    if (!hasRead && hasLedger(parts, network)) return
    isInUse ||= hasRead
  }
  if (isInUse) yield* Effect.andThen(storage.forgetHold(record), holds.refresh)
})
