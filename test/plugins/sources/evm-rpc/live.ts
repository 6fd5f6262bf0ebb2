import { it } from "@effect/vitest"
import { Clock, Effect, Layer } from "effect"
import { Secrets } from "../../../../core/plugin/secrets.ts"
import { shortWaitsClock, steadyClock } from "../../../simulation/clock.ts"
import { outside, secretsFrom } from "./driver.ts"

const services = Layer.merge(outside, Layer.succeed(Secrets, secretsFrom({})))

const onClock = (clock: () => Clock.Clock) => (name: string, test: Effect.Effect<void, unknown, any>) =>
  it.live(name, () =>
    Effect.scoped(test as Effect.Effect<void, unknown>).pipe(
      Effect.provide(services),
      Effect.provideService(Clock.Clock, clock()),
    ),
  )

/** Declares a test with the services of a source, on a clock that shortens waits and ignores stalls. */
export const live = onClock(shortWaitsClock)

/** The same at normal speed, for nodes whose responses take real time. */
export const inRealTime = onClock(() => steadyClock)
