import { it } from "@effect/vitest"
import { Clock, Effect, Layer, Metric } from "effect"
import { Secrets } from "../../../../core/plugin/secrets.ts"
import { shortWaitsClock, steadyClock } from "../../../simulation/clock.ts"
import { outside, secretsFrom } from "./driver.ts"

const services = Layer.merge(outside, Layer.succeed(Secrets, secretsFrom({})))

const onClock = (clock: () => Clock.Clock) => (name: string, test: Effect.Effect<void, unknown, any>) =>
  it.live(name, () =>
    Effect.scoped(test as Effect.Effect<void, unknown>).pipe(
      Effect.provide(services),
      Effect.provideService(Clock.Clock, clock()),
      Effect.provideService(Metric.MetricRegistry, new Map()),
    ),
  )

/** Declares a test with the services of a source and its own metrics, on a clock that shortens waits and ignores stalls. */
export const live = onClock(shortWaitsClock)

/** The same at normal speed, for nodes whose responses take real time. */
export const inRealTime = onClock(() => steadyClock)
