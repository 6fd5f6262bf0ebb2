/* Applies one rule to all hooks, whether they are Effects, Streams or functions. */
import { Effect, Record, Stream } from "effect"

/** What to do with each call of a hook, and with each Effect and Stream that a hook is or returns. */
export interface HookWrapper {
  readonly call: (call: () => unknown) => unknown
  readonly effect: (effect: Effect.Effect<unknown, unknown>) => Effect.Effect<unknown, unknown>
  readonly stream: (stream: Stream.Stream<unknown, unknown>) => Stream.Stream<unknown, unknown>
}

/** Wraps a hook. Any other value stays as it is. */
export const wrapHook = <Hook>(hook: Hook, wrapper: HookWrapper): Hook => {
  if (Effect.isEffect(hook)) return wrapper.effect(hook as Effect.Effect<unknown>) as Hook
  if (Stream.isStream(hook)) return wrapper.stream(hook as Stream.Stream<unknown>) as Hook
  if (typeof hook !== "function") return hook
  return ((...args: Array<unknown>) =>
    wrapHook(
      wrapper.call(() => hook(...args)),
      wrapper,
    )) as Hook
}

/** Wraps each hook of a guarded object. `peer` is no hook, but any value that a source offers to others. */
export const wrapHooks = <Hooks>(hooks: Hooks, wrapper: HookWrapper): Hooks =>
  Record.map(hooks as Record<string, unknown>, (hook, key) =>
    key === "peer" ? hook : wrapHook(hook, wrapper),
  ) as Hooks
