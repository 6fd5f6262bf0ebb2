import { Effect, Equal, Exit, type Redacted, Result } from "effect"
import type { Secrets, SecretUnavailable } from "../plugin/secrets.ts"

/** Remembers the secret files that a plugin read, or tried to read. */
export interface SecretFiles {
  /** The service to build the plugin with. */
  readonly secrets: Secrets["Service"]
  /** Whether one of the files is now readable and has different contents. */
  readonly haveChanged: Effect.Effect<boolean>
}

export const trackSecretFiles = ({ resolve }: Secrets["Service"]): SecretFiles => {
  const read = new Map<string, Redacted.Redacted | null>()
  const remember = (reference: string) => (exit: Exit.Exit<Redacted.Redacted, SecretUnavailable>) =>
    Effect.sync(() => {
      if (reference.startsWith("file:")) read.set(reference, Exit.isSuccess(exit) ? exit.value : null)
    })
  return {
    secrets: { resolve: (reference) => Effect.onExit(resolve(reference), remember(reference)) },
    // Contents are compared: a mounted secret is replaced through a symbolic link, which file watchers miss.
    haveChanged: Effect.gen(function* () {
      for (const [reference, before] of read) {
        const now = yield* Effect.result(resolve(reference))
        if (Result.isSuccess(now) && !Equal.equals(now.success, before)) return true
      }
      return false
    }).pipe(Effect.withTracerEnabled(false)),
  }
}
