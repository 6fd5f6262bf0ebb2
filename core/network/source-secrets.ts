import { Effect, Result } from "effect"
import { CHECK_SECRETS_EVERY } from "../definitions/secret-files.ts"
import { repeatForever } from "../base/repeat-forever.ts"
import { buildTrackedSource } from "./source-runner.ts"
import { SupervisedNetwork } from "./supervised-network.ts"

/** Restarts a network's source when its secret files change, unless it cannot be built from them. Never ends. */
export const watchSourceSecrets = Effect.gen(function* () {
  const { network, catalog, condition, mailbox } = yield* SupervisedNetwork
  yield* condition.usesSecretFiles.await
  yield* Effect.sleep(CHECK_SECRETS_EVERY)
  if (condition.secretFiles === null || !(yield* condition.secretFiles.haveChanged)) return
  const stored = catalog.networks.get(network)
  if (stored === undefined) return
  const trial = yield* Effect.result(Effect.scoped(buildTrackedSource(stored.definition)))
  if (Result.isFailure(trial) && condition.failure === null) {
    return yield* Effect.logWarning(`the network keeps its old secrets: ${trial.failure.reason}`)
  }
  yield* Effect.logInfo("a secret file has changed; the source restarts with it")
  condition.secretChanges++
  yield* mailbox.send({ _tag: "Refresh" })
}).pipe(repeatForever("check the network's secret files"))
