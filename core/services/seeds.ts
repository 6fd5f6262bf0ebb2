import { Context, Effect, Layer } from "effect"
import type { Conflict, Refused } from "../definitions/error.ts"
import type { HeldRemovals } from "../definitions/seeds/held-removals.ts"
import type { SeedFile } from "../definitions/seeds/read.ts"
import type { Egress } from "../plugin/egress.ts"
import type { Plugins } from "../plugin/registry.ts"
import type { Secrets } from "../plugin/secrets.ts"
import type { StorageError } from "../storage/error.ts"
import type { Storage } from "../storage/storage.ts"
import type { Engine } from "../runtime/engine/engine.ts"

export type { SeedFile } from "../definitions/seeds/read.ts"

export interface SeedsOptions {
  /**
   * @internal Set for a live folder: the resources whose waits may be shortened. If the files shorten another, only the new
   * values of lists are applied, and the cause of the `Conflict` is `WaitsShortened`.
   */
  readonly mayShorten?: ReadonlyArray<string>
  /** @internal Set for a watched folder, whose lists may be half written. Apply it again when a held removal is due. */
  readonly heldRemovals?: HeldRemovals
  /**
   * @internal Set for the check of a folder that is refused in any case, because other files of it cannot be read. The
   * check then raises the fault for lists whose changes stay out.
   */
  readonly isRefused?: boolean
  /** The paths in the directory that were not read. No watch leaves while one of them may hold it. */
  readonly ignored?: ReadonlyArray<string>
}

/**
 * Applies seed files, which define resources as JSON or YAML. A changed seed overrides the stored resource, except as
 * `withKeptEdits` says; an unchanged one leaves API edits and deletions alone. Deleting a file deletes only the watches that this process has loaded from it.
 * Its other resources become faults.
 */
export class Seeds extends Context.Service<
  Seeds,
  {
    /** Applies all changed seeds in one transaction, and returns how many there were. */
    readonly apply: (
      files: ReadonlyArray<SeedFile>,
      options?: SeedsOptions,
    ) => Effect.Effect<number, Refused | Conflict | StorageError>
    /** Like `apply`, but stores nothing. */
    readonly check: (
      files: ReadonlyArray<SeedFile>,
      options?: SeedsOptions,
    ) => Effect.Effect<number, Refused | Conflict | StorageError>
  }
>()("blockwatcher/Seeds") {
  static readonly layer: Layer.Layer<Seeds, never, Engine | Storage | Plugins | Egress | Secrets> = Layer.unwrap(
    Effect.promise(async () => (await import("./seeds/layer.ts")).layerSeeds),
  )
}
