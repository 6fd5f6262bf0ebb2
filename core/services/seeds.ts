import { Clock, Context, Effect, Layer, Result } from "effect"
import { checkConflicts } from "../definitions/check-conflicts.ts"
import { checkDefinitions } from "../definitions/check-definitions.ts"
import { type Conflict, Refused } from "../definitions/error.ts"
import { seedProblem } from "../definitions/seeds/keys.ts"
import { readSeedFiles, type Seed, type SeedFile } from "../definitions/seeds/read.ts"
import { revisionOf } from "../model/canonical.ts"
import { firstProblems, type Problem } from "../model/problem.ts"
import { RESOURCE_KINDS, type ResourceKind } from "../model/resource.ts"
import { endOf } from "../model/routing.ts"
import type { Egress } from "../plugin/egress.ts"
import type { Plugins } from "../plugin/registry.ts"
import type { Secrets } from "../plugin/secrets.ts"
import type { StorageError } from "../storage/error.ts"
import { Storage } from "../storage/storage.ts"
import { Engine } from "./engine.ts"

export type { SeedFile } from "../definitions/seeds/read.ts"

/**
 * Applies seed files, which define resources as JSON or YAML. A changed seed overrides the stored resource; an unchanged one
 * leaves API edits and deletions alone. Deleting a file deletes nothing.
 */
export class Seeds extends Context.Service<
  Seeds,
  {
    /** Applies all changed seeds in one transaction, and returns how many there were. */
    readonly apply: (files: ReadonlyArray<SeedFile>) => Effect.Effect<number, Refused | Conflict | StorageError>
    /** Like `apply`, but stores nothing. */
    readonly check: (files: ReadonlyArray<SeedFile>) => Effect.Effect<number, Refused | Conflict | StorageError>
  }
>()("blockwatcher/Seeds") {
  static readonly layer: Layer.Layer<Seeds, never, Engine | Storage | Plugins | Egress | Secrets> = Layer.effect(
    Seeds,
    Effect.suspend(() => makeSeeds()),
  )
}

const refuse = (problems: ReadonlyArray<Problem>) =>
  new Refused({ resource: "the set of seed files", problems: firstProblems(problems) })

const makeSeeds = Effect.fnUntraced(function* () {
  const engine = yield* Engine
  const storage = yield* Storage
  const context = yield* Effect.context<Storage | Plugins | Egress | Secrets>()
  const { catalog, sinks } = engine

  const storedDefinition = (kind: ResourceKind, id: string): object | undefined => {
    if (kind === "list") return undefined
    if (kind === "monitor") return catalog.monitors.get(id)?.stored.definition
    return { network: catalog.networks, sink: sinks, route: catalog.routes.all, silence: catalog.silences.all }[
      kind
    ].get(id)?.definition
  }

  /** Logs which fields a file changes. Values are omitted because they may be secret. */
  const logDifference = (seed: Seed, definition: object) => {
    const id = String(seed.input["id"])
    const before = storedDefinition(seed.kind, id)
    if (before === undefined) return Effect.logInfo(`${seed.path}: puts the new ${seed.kind} ${id}`)
    const [was, is] = [new Map(Object.entries(before)), new Map(Object.entries(definition))]
    const fields = [...new Set([...is.keys(), ...was.keys()])].filter(
      (field) => revisionOf([is.get(field)]) !== revisionOf([was.get(field)]),
    )
    return fields.length === 0
      ? Effect.void
      : Effect.logInfo(`${seed.path}: changes ${fields.join(", ")} of the ${seed.kind} ${id}`)
  }

  let warned = new Set<string>()

  const apply = Effect.fnUntraced(function* (files: ReadonlyArray<SeedFile>, store: boolean) {
    const { seeds, warnings, ...read } = yield* readSeedFiles(files)
    for (const warning of warnings) if (!warned.has(warning)) yield* Effect.logWarning(warning)
    warned = new Set(warnings)
    const problems = [...read.problems]
    const readable = problems.length === 0
    const applied = new Map((yield* storage.seeds).map(({ kind, id, hash }) => [`${kind} ${id}`, hash]))
    const changed = seeds.filter(({ kind, input, hash }) => applied.get(`${kind} ${String(input["id"])}`) !== hash)
    const byKind = Map.groupBy(changed, ({ kind }) => kind)
    const ofKind = (kind: ResourceKind) => byKind.get(kind) ?? []
    const inputs = Object.fromEntries(
      RESOURCE_KINDS.map((kind) => [`${kind}s`, ofKind(kind).map(({ input }) => input)]),
    )
    const checked = yield* Effect.provideContext(
      checkDefinitions(
        engine,
        { ...inputs, listLocators: ofKind("list").map(({ locate }) => locate) },
        { isStrict: false },
      ),
      context,
    )
    if (Result.isFailure(checked)) {
      for (const refused of checked.failure) {
        const { locate } = ofKind(refused.kind)[refused.index]!
        problems.push(...locate(refused.problems.map((problem) => seedProblem(refused.kind, problem))))
      }
      return yield* refuse(problems)
    }
    if (!readable) return yield* refuse(problems)
    if (changed.length === 0) return 0
    const set = checked.success
    const losses = ofKind("list").flatMap(({ checkRemoval }, i) => checkRemoval?.(set.lists[i]!.remove) ?? [])
    if (losses.length > 0) return yield* refuse(losses)
    yield* Effect.provideContext(checkConflicts(engine, set), context)
    if (!store) return changed.length
    const stored = { ...set, monitors: set.monitors.map((monitor) => monitor.stored) }
    const now = yield* Clock.currentTimeMillis
    for (const kind of ["network", "sink", "monitor", "route", "silence"] as const) {
      for (const [i, seed] of ofKind(kind).entries()) {
        const { definition } = stored[`${kind}s`][i]!
        yield* "until" in definition && endOf(definition) <= now
          ? Effect.logWarning(`${seed.path}: the silence ${definition.id} expired at ${definition.until}; remove it`)
          : logDifference(seed, definition)
      }
    }
    for (const [i, { id, add, remove }] of set.lists.entries()) {
      yield* Effect.logInfo(
        `${ofKind("list")[i]!.path}: adds ${add.length} and removes ${remove.length} values of the list ${id}`,
      )
    }
    yield* engine.put(
      set,
      changed.map(({ kind, path, hash, input }) => ({ kind, id: String(input["id"]), path, hash })),
    )
    return changed.length
  })

  return Seeds.of({
    apply: (files) => engine.exclusively(apply(files, true)),
    check: (files) => engine.exclusively(apply(files, false)),
  })
})
