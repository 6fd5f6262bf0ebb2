import type { Effect } from "effect"
import type { StaleResources, StorageError } from "../error.ts"
import type { ResourceChanges, SeedRecord, StoredResources } from "../stored.ts"
import type { Read } from "./effects.ts"

export interface ResourceOperations {
  readonly resources: Read<StoredResources>
  /** The current version of the stored resources. */
  readonly resourcesVersion: Read<number>
  /** Returns the new version. */
  readonly change: (changes: ResourceChanges) => Effect.Effect<number, StorageError | StaleResources>
  readonly seeds: Read<ReadonlyArray<SeedRecord>>
}
