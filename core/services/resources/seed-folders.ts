import { Clock, Effect } from "effect"
import { forEachYielding } from "../../base/for-each-yielding.ts"
import { Conflict, NotFound, type Refused } from "../../definitions/error.ts"
import { type ExportedSeed, exportDefinition } from "../../definitions/seeds/export.ts"
import { planSeeds, type SeedPlan } from "../../definitions/seeds/plan.ts"
import type { PruneOptions } from "../../definitions/seeds/prune.ts"
import { readSeedFiles, type Seed, type SeedFile } from "../../definitions/seeds/read.ts"
import { DEFINED_KINDS, type DefinedKind, storedIds, storedOf } from "../../definitions/catalog/stored-definitions.ts"
import type { ResourceKind } from "../../model/resource.ts"
import type { Egress } from "../../plugin/egress.ts"
import type { Plugins } from "../../plugin/registry.ts"
import type { Secrets } from "../../plugin/secrets.ts"
import type { NotOwner, StorageError } from "../../storage/error.ts"
import type { Storage } from "../../storage/storage.ts"
import { Engine } from "../../runtime/engine/engine.ts"

export type { ExportedSeed, SeedPlan }

/** The options of `Resources.applySeeds`. */
export interface ApplyOptions extends PruneOptions {
  /** Returns the plan, or fails as applying it would, and stores nothing. */
  readonly dryRun?: boolean
  /** Fails with `Conflict` unless the plan has this id. */
  readonly ifPlan?: string
}

/** Moves resources between the database and a folder of seeds. */
export interface SeedFolderCommands {
  /**
   * Makes the stored resources equal to the seed files, in one transaction. Unlike `Seeds.apply`, it also undoes edits
   * through the API, except those of lists.
   */
  readonly applySeeds: (
    files: ReadonlyArray<SeedFile>,
    options?: ApplyOptions,
  ) => Effect.Effect<SeedPlan, Refused | Conflict | NotOwner | StorageError>
  /** Every resource but lists and derived monitors, at one moment, by kind and id. Literal secrets are replaced with references. */
  readonly exportSeeds: Effect.Effect<ReadonlyArray<ExportedSeed>, Conflict | StorageError>
  /** Like `exportSeeds`, for one resource. */
  readonly exportSeed: (kind: DefinedKind, id: string) => Effect.Effect<ExportedSeed, NotFound>
  /** The seed file that defined a resource, relative to its directory; null if none did. */
  readonly seedFileOf: (kind: ResourceKind, id: string) => string | null
}

const DONE = { CREATE: "created", CHANGE: "changed", DELETE: "deleted" }

/** @param mayBeDerivedBy tells whether the watches among some seeds may derive a stored monitor */
export const makeSeedFolderCommands = Effect.fnUntraced(function* (
  mayBeDerivedBy: (seeds: ReadonlyArray<Seed>) => (monitor: string) => boolean,
) {
  const engine = yield* Engine
  const context = yield* Effect.context<Storage | Plugins | Egress | Secrets>()
  const { catalog, plugins } = engine

  const applySeeds: SeedFolderCommands["applySeeds"] = Effect.fn("Resources.applySeeds")(function* (
    files,
    options = {},
  ) {
    const read = yield* readSeedFiles(files)
    // A plan that stores nothing would never notice that it is stale.
    yield* engine.sync
    const applied = yield* engine.exclusively(
      Effect.gen(function* () {
        const planning = planSeeds(engine, read, options, mayBeDerivedBy(read.seeds))
        const { plan: planned, set, deleted, records } = yield* Effect.provideContext(planning, context)
        const plan = { ...planned, warnings: [...planned.warnings, ...(yield* engine.checkMoves(set, deleted))] }
        if (options.ifPlan !== undefined && options.ifPlan !== plan.id) {
          const reason = "the resources have changed since the plan was made, so nothing was applied; apply again"
          return yield* new Conflict({ reason })
        }
        yield* engine.requireDeletable(set, deleted)
        if (options.dryRun === true) return plan
        yield* engine.putAndDelete(set, records, deleted)
        for (const { kind, id, action, keys } of plan.changes) {
          const which = keys.length === 0 ? "" : `: ${keys.join(", ")}`
          yield* Effect.logInfo(`${kind} ${id} is ${DONE[action]} by a folder of seeds${which}`)
        }
        return plan
      }),
    )
    if (options.dryRun !== true) yield* engine.untilBoundariesFixed
    return applied
  })

  const exportSeeds = Effect.gen(function* () {
    yield* engine.sync
    const now = yield* Clock.currentTimeMillis
    // Under the lock, because a change reaches the catalog in several steps.
    const stored = yield* engine.exclusively(
      Effect.sync(() =>
        DEFINED_KINDS.flatMap((kind) =>
          storedIds(engine, kind, now)
            .filter((id) => kind !== "monitor" || !catalog.watches.isDerived(id))
            .map((id) => [kind, storedOf(engine, kind, id)!.definition] as const),
        ),
      ),
    )
    const seeds: Array<ExportedSeed> = []
    yield* forEachYielding(stored, ([kind, definition]) => seeds.push(exportDefinition(plugins, kind, definition)))
    return seeds
  })

  return {
    applySeeds,
    exportSeeds,
    exportSeed: (kind, id) =>
      Effect.suspend(() => {
        const stored = storedOf(engine, kind, id)
        return stored === undefined
          ? Effect.fail(new NotFound({ resource: `${kind} "${id}"` }))
          : Effect.succeed(exportDefinition(plugins, kind, stored.definition))
      }),
    seedFileOf: (kind, id) => catalog.seeds.fileOf(kind, id),
  } satisfies SeedFolderCommands
})
