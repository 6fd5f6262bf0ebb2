import { Effect, Equal, Exit, type Latch, type Redacted } from "effect"
import type { Secrets, SecretUnavailable } from "../../plugin/secrets.ts"

/** Remembers the secret files that a plugin read, or tried to read. */
export interface SecretFiles {
  /** The service to build the plugin with. */
  readonly secrets: Secrets["Service"]
  readonly isEmpty: () => boolean
  /** Whether one of the files has new contents, and none is still being written. A missing or empty file is no change. */
  readonly haveChanged: Effect.Effect<boolean>
}

/** How often secret files are read. */
export const CHECK_SECRETS_EVERY = "500 millis"

/** How long new contents must stay the same before they count as complete. */
const STABLE_FOR = "250 millis"

/** Makes a `SecretFiles`. The latch `used` opens when a file is read, so that nothing needs to poll until then. */
export const trackSecretFiles = ({ resolve }: Secrets["Service"], used: Latch.Latch): SecretFiles => {
  const read = new Map<string, Redacted.Redacted | null>()
  const remember = (reference: string) => (exit: Exit.Exit<Redacted.Redacted, SecretUnavailable>) =>
    Effect.sync(() => {
      if (!reference.startsWith("file:")) return
      used.openUnsafe()
      read.set(reference, Exit.isSuccess(exit) ? exit.value : null)
    })
  const readAll = Effect.suspend(() =>
    Effect.forEach([...read], ([reference, before]) => Effect.orElseSucceed(resolve(reference), () => before)),
  )
  return {
    secrets: { resolve: (reference) => Effect.onExit(resolve(reference), remember(reference)) },
    isEmpty: () => read.size === 0,
    // Contents are compared: a mounted secret is replaced through a symbolic link, which file watchers miss.
    haveChanged: Effect.gen(function* () {
      const now = yield* readAll
      if (Equal.equals(now, [...read.values()])) return false
      return Equal.equals(now, yield* Effect.delay(readAll, STABLE_FOR))
    }).pipe(Effect.withTracerEnabled(false)),
  }
}
