/*
 * A network that had a ledger under 0.13.0 or an earlier release keeps its way of reading, because its plugin's default for
 * ledgers could use up its provider's quota. It has a fault until its config states that key.
 */
import { Effect } from "effect"
import { hasLedger } from "../../definitions/warnings/ledgers.ts"
import { OwnedNetwork } from "../../flow/ownership/owned-network.ts"
import { CAUSES } from "../../model/causes.ts"
import { Plugins } from "../../plugin/registry.ts"
import { makeTrouble } from "../../plugin/trouble.ts"
import { SupervisedNetwork } from "./supervised-network.ts"

/** Raises the fault while the network has a ledger, and ends once it need not keep its way of reading. */
const untilDecided = Effect.gen(function* () {
  const supervised = yield* SupervisedNetwork
  const { network, catalog, condition } = supervised
  const plugins = yield* Plugins
  const setTrouble = yield* makeTrouble({ network })
  let hasWarned = false
  while (true) {
    const refreshed = condition.refreshed.next
    const definition = catalog.networks.get(network)?.definition
    const plugin = definition && plugins.source(definition.module)
    const setting = plugin?.ledgerDefault
    if (plugin !== undefined && (setting === undefined || definition?.config[setting.key] !== undefined)) return
    const hasOne = hasLedger(supervised, network)
    // The migration has marked every network with a payment monitor, even if that only has a gate and chats.
    if (!hasOne && catalog.totals.get(network)?.payments.size) return
    if (setting === undefined || !hasOne) setTrouble(null)
    else {
      const advice = `set ${setting.key}: ${setting.value}, or ${setting.key}: false`
      setTrouble("reading_undecided", advice)
      // An embedding program may have no server that would show the fault.
      if (!hasWarned) yield* Effect.logWarning(`network "${network}": ${CAUSES.reading_undecided.text}: ${advice}`)
      hasWarned = true
    }
    // A paused network sends no signal.
    yield* Effect.timeoutOption(refreshed, "5 seconds")
  }
}).pipe(Effect.scoped)

/** Reads whether the network keeps its way of reading. Run it after a claim, before a source is built. */
export const followKeptReading = Effect.gen(function* () {
  const { condition } = yield* SupervisedNetwork
  const { network, owner, storage } = yield* OwnedNetwork
  condition.keepsReading = yield* storage.keepsReading(network)
  if (!condition.keepsReading) return
  yield* untilDecided.pipe(
    Effect.andThen(Effect.sync(() => void (condition.keepsReading = false))),
    // It fails only if another process owns the network, and that one repeats it.
    Effect.andThen(Effect.ignore(storage.endKeptReading(owner))),
    Effect.forkScoped,
  )
})
