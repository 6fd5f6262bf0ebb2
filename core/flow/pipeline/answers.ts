import { Deferred, Effect } from "effect"
import { type NetworkFault, OwnedNetwork } from "../ownership/owned-network.ts"
import { type Answers, noAnswers } from "../../plugin/contract/answers.ts"
import type { StorageError } from "../../storage/error.ts"
import { Storage } from "../../storage/storage.ts"

/**
 * Runs a plugin's work, which cannot handle database errors. If an operation that is wrapped in `orAbort` fails, `use`
 * is interrupted and the result fails with that error.
 */
export const abortable = Effect.fnUntraced(function* <Fault, A, E, R>(
  use: (orAbort: <B>(operation: Effect.Effect<B, Fault>) => Effect.Effect<B>) => Effect.Effect<A, E, R>,
) {
  const fault = yield* Deferred.make<never, Fault>()
  const used = use(Effect.catch((error) => Effect.andThen(Deferred.fail(fault, error), Effect.never)))
  return yield* Effect.raceFirst(used, Deferred.await(fault))
})

/** Gives a running source its network's answers. They wait while the database is down. */
export const withAnswers = Effect.fnUntraced(function* <A, E, R>(use: (answers: Answers) => Effect.Effect<A, E, R>) {
  const { network, owner, storage } = yield* OwnedNetwork
  return yield* abortable<NetworkFault, A, E, R>((orAbort) =>
    use({
      get: (keys, from, to) => orAbort(storage.answers(network, keys, from, to)),
      before: (key, primary) => orAbort(storage.answersBefore(network, key, primary)),
      put: (answers) => (answers.length === 0 ? Effect.void : orAbort(storage.putAnswers(owner, answers))),
    }),
  )
})

/** Gives a scan or recheck a network's answers. Their `put` stores nothing. */
export const withReadOnlyAnswers = <A, E, R>(network: string, use: (answers: Answers) => Effect.Effect<A, E, R>) =>
  Storage.use((storage) =>
    abortable<StorageError, A, E, R>((orAbort) =>
      use({
        get: (keys, from, to) => orAbort(storage.answers(network, keys, from, to)),
        before: (key, primary) => orAbort(storage.answersBefore(network, key, primary)),
        put: noAnswers.put,
      }),
    ),
  )
