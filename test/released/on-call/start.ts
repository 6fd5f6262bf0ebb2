import { Effect } from "effect"
import { isSince, type Release } from "../releases.ts"

/** Returns the steps of this folder and their services, if the release has them. Older ones lack what they import. */
export const startOnCall = Effect.fnUntraced(function* (
  release: Release,
  when: "servicesBeforeUpgrade" | "servicesAfterUpgrade",
) {
  if (!isSince(release, "c8cbbf5")) return undefined
  const steps = yield* Effect.promise(() => import("./steps.ts"))
  return { ...steps, services: yield* steps[when] }
})
