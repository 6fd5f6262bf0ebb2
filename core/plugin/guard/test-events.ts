import { Cause, Effect } from "effect"
import { thrownText } from "./place.ts"
import type { Fields } from "../../model/fields.ts"
import type { Problem } from "../../model/problem.ts"
import type { SourcePlugin } from "../contract/source.ts"
import type { TestDefaults, TestEvent } from "../contract/test-events.ts"
import { maskOfPlugin } from "../secrets/known.ts"
import { callHook } from "./call.ts"
import { object, optional, problems, type Shape, struct, text } from "./shape.ts"

const LIMIT_SECONDS = 30

const defaultsShape: Shape = (value) =>
  object(value) ?? struct("problems" in (value as object) ? { problems } : { fields: object })(value)

/** A plugin's `testEvents`, with all its functions. One that fails gives a problem of the event. */
export const guardTestEvents = ({ name, testEvents: hooks }: SourcePlugin) => {
  const call = <A>(hook: string, expected: Shape, run: () => unknown): Effect.Effect<A, ReadonlyArray<Problem>> => {
    const fail = (reason: string) =>
      Effect.fail([{ path: "", message: `testEvents.${hook} of the plugin ${name} failed: ${reason}` }])
    const classify = (cause: Cause.Cause<unknown>) => fail(maskOfPlugin(name)(thrownText(Cause.squash(cause))))
    return Effect.timeoutOrElse(
      callHook(hook, async () => run(), classify, expected),
      {
        duration: LIMIT_SECONDS * 1000,
        orElse: () => fail(`it did not end within ${LIMIT_SECONDS} s`),
      },
    )
  }
  type Event = TestEvent<unknown, unknown>
  return {
    defaults: (event: Event) =>
      call<TestDefaults>("defaults", defaultsShape, () => (hooks?.defaults ? hooks.defaults(event) : { fields: {} })),
    derive: (fields: Fields, event: Event) =>
      call<Fields>("derive", object, () => (hooks?.derive ? hooks.derive(fields, event) : {})),
    miss: (fields: Fields, event: Event) =>
      call<string | null | undefined>("miss", optional(text), () => hooks?.miss?.(fields, event)),
  }
}
