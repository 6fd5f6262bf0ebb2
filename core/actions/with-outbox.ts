import { Effect, Layer } from "effect"
import { type EventTerms, OUTBOX_SINK } from "../storage/events.ts"
import { Storage } from "../storage/storage.ts"

/**
 * Wraps Storage for a program with actions: the transactions that mint and retract matches also write their events.
 * @param actions the names of the actions that subscribe to each monitor
 */
export const withOutbox = (actions: EventTerms["actions"]): Layer.Layer<Storage, never, Storage> =>
  Layer.effect(
    Storage,
    Effect.gen(function* () {
      const storage = yield* Storage
      return Storage.of({
        ...storage,
        mint: (owner, input) => storage.mint(owner, { ...input, actions }),
        mintLate: (owner, input) => storage.mintLate(owner, { ...input, actions }),
        retract: (owner, limit) => storage.retract(owner, limit, { actions }),
        outbox: {
          sink: OUTBOX_SINK,
          deliverBacklog: (owner, limit) => storage.emitOwed(owner, { actions }, limit),
          replayed: (owner, outcome) => storage.replayed(owner, outcome, { actions }),
        },
      })
    }),
  )
