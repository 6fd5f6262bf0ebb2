import { Effect, Layer } from "effect"
import { Egress, HttpFailure, Secrets, SecretUnavailable } from "../../core/plugin/index.ts"

const reason = "this test allows no connections and no secrets"
const denied = Effect.fail(new HttpFailure({ kind: "denied", reason }))

/** The services for a plugin that must need neither a connection nor a secret. */
export const denyAll: Layer.Layer<Egress | Secrets> = Layer.merge(
  Layer.succeed(Egress, { request: () => denied, openSocket: () => denied }),
  Layer.succeed(Secrets, { resolve: (reference) => Effect.fail(new SecretUnavailable({ reference, reason })) }),
)
