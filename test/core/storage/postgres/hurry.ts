import { Socket } from "node:net"
import { vi } from "@effect/vitest"
import { Effect } from "effect"

/** Shortens the limit of 10 s on silence to 3 s. */
export const hurrySockets = Effect.acquireRelease(
  Effect.sync(() => {
    const { setTimeout } = Socket.prototype
    return vi.spyOn(Socket.prototype, "setTimeout").mockImplementation(function (this: Socket, ms, onTimeout) {
      return setTimeout.call(this, ms * 0.3, onTimeout)
    })
  }),
  (spy) => Effect.sync(() => spy.mockRestore()),
)
