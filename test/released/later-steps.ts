/* The steps of a folder and their services, if the release has them. Older releases lack what those files import. */
import { Effect } from "effect"
import { isSince, type Release } from "./releases.ts"

type When = "servicesBeforeUpgrade" | "servicesAfterUpgrade"

export const startOnCall = Effect.fnUntraced(function* (release: Release, when: When) {
  if (!isSince(release, "c8cbbf5")) return undefined
  const steps = yield* Effect.promise(() => import("./on-call/steps.ts"))
  return { ...steps, services: yield* steps[when] }
})

export const startTriage = Effect.fnUntraced(function* (release: Release, when: When) {
  if (!isSince(release, "c7e196f")) return undefined
  const steps = yield* Effect.promise(() => import("./triage/steps.ts"))
  return { ...steps, services: yield* steps[when] }
})

export const loadWatches = (release: Release) =>
  isSince(release, "db2deb18") ? Effect.promise(() => import("./watches/steps.ts")) : Effect.undefined
