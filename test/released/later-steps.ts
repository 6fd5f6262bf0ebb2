/* The steps of a folder and their services, if the release has them. Older releases lack what those files import. */
import { Effect } from "effect"
import type { Options } from "./program.ts"
import { isSince, type Release } from "./releases.ts"

type When = "servicesBeforeUpgrade" | "servicesAfterUpgrade"

export const startOnCall = Effect.fnUntraced(function* (release: Release, when: When) {
  if (!isSince(release, "c8cbbf5")) return undefined
  const steps = yield* Effect.promise(() => import("./on-call/steps.ts"))
  return { ...steps, services: yield* steps[when] }
})

export const startTriage = Effect.fnUntraced(function* (release: Release, when: When) {
  if (!isSince(release, "0.4.0")) return undefined
  const steps = yield* Effect.promise(() => import("./triage/steps.ts"))
  return { ...steps, services: yield* steps[when] }
})

export const loadWatches = (release: Release) =>
  isSince(release, "0.5.0") ? Effect.promise(() => import("./watches/steps.ts")) : Effect.undefined

export const loadGoverned = (release: Release) =>
  isSince(release, "0.6.0") ? Effect.promise(() => import("./governed/steps.ts")) : Effect.undefined

interface Needs {
  readonly secrets: Options["secrets"]
  readonly plugins?: Options["plugins"]
  readonly actions?: Options["actions"]
}

/** Joins what the steps of several folders need of the program. A folder that the release lacks is undefined. */
export const needsOf = (...folders: ReadonlyArray<Needs | undefined>) => ({
  secrets: Object.fromEntries(folders.flatMap((folder) => Object.entries(folder?.secrets ?? {}))),
  plugins: folders.flatMap((folder) => folder?.plugins ?? []),
  actions: folders.flatMap((folder) => folder?.actions ?? []),
})
