import type { Effect } from "effect"
import type { StaleResources, StorageError } from "../error.ts"
import type { ResourceChanges, SeedRecord, StoredResources } from "../stored.ts"
import type { Read } from "./effects.ts"

export interface ResourceOperations {
  readonly resources: Read<StoredResources>
  /** The version of what is stored now. */
  readonly resourcesVersion: Read<number>
  /** Answers the new version. */
  readonly change: (changes: ResourceChanges) => Effect.Effect<number, StorageError | StaleResources>
  readonly seeds: Read<ReadonlyArray<SeedRecord>>
}
